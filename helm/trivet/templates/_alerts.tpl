{{/* The chart's groups of rules, as a list, before metrics.prometheusRule.alerts is applied. */}}
{{- define "trivet.alertGroups" -}}
{{- $full := include "trivet.fullname" . }}
{{- toYaml (.Files.Get "files/alerts.yaml" | fromYaml).groups }}
{{- if .Values.backup.enabled }}
{{- $hours := (get (.Values.metrics.prometheusRule.alerts | default dict) "TrivetBackupOld" | default dict).threshold | default .Values.backup.alertAfterHours }}
{{- $text := .Files.Get "files/backup-alerts.yaml" | replace "48 hours" (printf "%v hours" $hours) }}
{{ toYaml ($text | replace "NAMESPACE" .Release.Namespace | replace "CRONJOB" (print $full "-backup") | fromYaml).groups }}
{{- end }}
{{- if (.Values.archive).enabled }}
- name: trivet-archive
  rules:
    # It has never stored a base.
    - alert: TrivetArchiveOld
      expr: absent(trivet_archive_age_seconds{namespace="{{ .Release.Namespace }}", pod=~"{{ $full }}-[0-9]+"})
      for: 30m
      labels: {severity: warning}
      annotations:
        summary: trivet's archive has fallen behind
        description: Recent writes cannot be restored. Read the log of trivet backup --follow.
        runbook_url: https://trivetdb.github.io/trivet/docs/alerts/#trivetarchiveold
{{- end }}
{{- end }}

{{/* The groups of the PrometheusRule, as a list. */}}
{{- define "trivet.tunedGroups" -}}
{{- $thresholds := .Files.Get "files/thresholds.yaml" | fromYaml }}
{{- $groups := list }}
{{- range $group := include "trivet.alertGroups" . | fromYamlArray }}
{{- $rules := list }}
{{- range $rule := $group.rules }}
{{- $tuning := get ($.Values.metrics.prometheusRule.alerts | default dict) $rule.alert | default dict | deepCopy }}
{{- if and (eq $rule.alert "TrivetBackupOld") (not (hasKey $tuning "threshold")) }}
{{- $_ := set $tuning "threshold" $.Values.backup.alertAfterHours }}
{{- end }}
{{- $rules = concat $rules (include "trivet.tunedRules" (dict "rule" $rule "tuning" $tuning "threshold" (get $thresholds $rule.alert)) | fromJsonArray) }}
{{- end }}
{{- with $rules }}{{ $groups = append $groups (dict "name" $group.name "rules" .) }}{{ end }}
{{- end }}
{{- toYaml (concat $groups (.Values.metrics.prometheusRule.groups | default list) | default list) }}
{{- end }}

{{/* What becomes of one rule, as a JSON list: a rule for each exception, and one for the rest. A dict of rule,
tuning (its values) and threshold (its line of files/thresholds.yaml). */}}
{{- define "trivet.tunedRules" -}}
{{- $rules := list }}
{{- $taken := "" }}
{{- range $case := append (.tuning.except | default list) dict }}
{{- $tuning := mergeOverwrite (deepCopy $.tuning) (deepCopy $case) }}
{{- $rule := deepCopy $.rule }}
{{- $expr := trim $rule.expr }}
{{- if and $.threshold (hasKey $tuning "threshold") }}
{{- $expr = replace $.threshold (printf "%s %s" (first (splitList " " $.threshold)) (toJson $tuning.threshold)) $expr }}
{{- end }}
{{- /* A series with just the labels of the match selects those of any expression. */}}
{{- $selector := "" }}
{{- with $case.match }}
{{- $series := "vector(1)" }}
{{- range $label, $value := . }}
{{- $series = printf `label_replace(%s, %q, %q, "", "")` $series $label (toString $value | replace "$" "$$") }}
{{- end }}
{{- $selector = printf "on (%s) %s" (keys . | sortAlpha | join ", ") $series }}
{{- end }}
{{- if or $selector $taken }}{{ $expr = printf "(%s)%s" $expr $taken }}{{ end }}
{{- with $selector }}
{{- $expr = printf "%s and %s" $expr . }}
{{- $taken = printf "%s unless %s" $taken . }}
{{- end }}
{{- $_ := set $rule "expr" $expr }}
{{- with $tuning.for }}{{ $_ := set $rule "for" . }}{{ end }}
{{- range $key := list "labels" "annotations" }}
{{- $_ := mergeOverwrite (get $rule $key) (get $tuning $key | default dict) }}
{{- end }}
{{- if ne (toString $tuning.enabled) "false" }}{{ $rules = append $rules $rule }}{{ end }}
{{- end }}
{{- toJson $rules }}
{{- end }}

{{/* Refuses a tuning that would have no effect, or not the one that was meant. */}}
{{- define "trivet.validateAlerts" -}}
{{- with .Values.metrics.prometheusRule.alerts }}
{{- $thresholds := $.Files.Get "files/thresholds.yaml" | fromYaml }}
{{- $rules := dict }}
{{- range $file := list "files/alerts.yaml" "files/backup-alerts.yaml" }}
{{- range (first ($.Files.Get $file | fromYaml).groups).rules }}{{ $_ := set $rules .alert . }}{{ end }}
{{- end }}
{{- range $name, $tuning := . }}
{{- $path := print "metrics.prometheusRule.alerts." $name }}
{{- if not (hasKey $rules $name) }}
{{- fail (printf "%s: there is no such alert. These exist: %s" $path (keys $rules | sortAlpha | join ", ")) }}
{{- end }}
{{- $rule := get $rules $name }}
{{- $tuning = $tuning | default dict }}
{{- range $case := append ($tuning.except | default list) $tuning }}
{{- if hasKey $case "threshold" }}
{{- if not (hasKey $thresholds $name) }}
{{- fail (printf "%s: this alert has no threshold. Set `for` to make it fire later" $path) }}
{{- end }}
{{- if and (regexMatch "Near|MemoryFull|MemoryHigh|DiskFilling" $name) (gt (float64 $case.threshold) 1.0) }}
{{- fail (printf "%s: the threshold is a fraction, such as 0.8 for 80 %%" $path) }}
{{- end }}
{{- if and (eq $name "TrivetBackupOld") (ne (int $.Values.backup.alertAfterHours) 48) }}
{{- fail (printf "%s.threshold and backup.alertAfterHours are the same setting: give one" $path) }}
{{- end }}
{{- end }}
{{- range $label, $_ := $case.match }}
{{- if not (or (regexMatch (printf `by \(namespace, job,[^)]* %s[,)]` $label) $rule.expr) (contains (print "$labels." $label) $rule.annotations.summary)) }}
{{- fail (printf "%s.except: this alert has no label %s" $path $label) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
