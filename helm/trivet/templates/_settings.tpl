{{/* The flag of a setting. */}}
{{- define "trivet.settingFlag" -}}
{{ get (dict "maxclients" "max-clients" "maxmemory" "max-memory" "maxmemory-clients" "max-client-memory" "timeout" "idle-timeout") . | default . }}
{{- end }}

{{/* The flags for .Values.settings, as a list. */}}
{{- define "trivet.settingFlags" -}}
{{- range $name, $value := .Values.settings }}
{{- if not (kindIs "invalid" $value) }}
{{- $text := toString $value }}
{{- if kindIs "bool" $value }}
{{- /* YAML also reads y, n, on and off as booleans, and which of them it was is lost. */}}
{{- if ne $name "protected-mode" }}
{{- fail (printf "settings.%s: YAML has read the value as %v. Put it in quotes" $name $value) }}
{{- end }}
{{- $text = ternary "yes" "no" $value }}
{{- else if kindIs "float64" $value }}
{{- /* Helm would print 1000000000 as 1e+09. */}}
{{- if ge $value 9007199254740992.0 }}
{{- fail (printf "settings.%s: Helm rounds a number this large. Put it in quotes" $name) }}
{{- end }}
{{- $text = printf "%.0f" $value }}
{{- end }}
{{- /* Kubernetes expands $(NAME) in arguments, and turns $$ into $. */}}
- {{ printf "--%s=%s" (include "trivet.settingFlag" $name) $text | replace "$" "$$" | toJson }}
{{- end }}
{{- end }}
{{- end }}

{{/* Refuses a setting that another value gives too. */}}
{{- define "trivet.validateSettings" -}}
{{- $server := .Values.server }}
{{- $values := dict "maxclients" "maxClients" "maxmemory" "maxMemory" "queue-limits" "queueLimits" "worker-users" "workerUsers" }}
{{- range $name, $value := .Values.settings }}
{{- if not (kindIs "invalid" $value) }}
{{- if get $server (get $values $name) }}
{{- fail (printf "settings.%s and server.%s are the same setting: give one" $name (get $values $name)) }}
{{- end }}
{{- range $server.extraArgs }}
{{- $flag := regexFind "^[^=]*" . | trimPrefix "--" }}
{{- if eq $flag (include "trivet.settingFlag" $name) }}
{{- fail (printf "settings.%s and --%s in server.extraArgs are the same setting: give one" $name $flag) }}
{{- end }}
{{- end }}
{{- if and (eq $name "protected-mode") (not $.Values.auth.enabled) (has (toString $value) (list "true" "yes")) }}
{{- fail "settings.protected-mode without auth.enabled would refuse every client outside the pod: enable auth" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
