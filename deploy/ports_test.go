package deploy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	withTLS   = "tls: {enabled: true, existingSecret: t}"
	bothPorts = "tls: {enabled: true, existingSecret: t, port: 6380, keepPlain: true}"
	movedPort = "tls: {enabled: true, existingSecret: t, port: 6380}"
)

// listed returns what each element of a list has under the keys, sorted.
func listed(list any, keys ...string) string {
	var all []string
	for _, element := range list.([]any) {
		var parts []string
		for _, key := range keys {
			parts = append(parts, fmt.Sprint(element.(map[string]any)[key]))
		}
		all = append(all, strings.Join(parts, ":"))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// TestPorts has the nodes, their pods, the Services and the network policy agree on the ports for clients.
func TestPorts(t *testing.T) {
	others := regexp.MustCompile(`(gossip-...|http|peer):\d+ `)
	for _, c := range []struct{ values, ports, flags string }{
		{"", "classic:31337 redis:6379", "REDIS=:6379 CLASSIC=:31337"},
		{"classic: {enabled: false}", "redis:6379", "REDIS=:6379 CLASSIC=off"},
		{"sentinel: {enabled: true}", "classic:31337 redis:6379 sentinel:26379", "REDIS=:6379 CLASSIC=:31337 SENTINEL=:26379"},
		{"sentinel: {enabled: true, auth: true, tls: false}\n" + withTLS, "classic:31337 redis:6379 sentinel:26379",
			"REDIS=:6379 CLASSIC=:31337 SENTINEL=:26379 SENTINEL_AUTH=yes SENTINEL_TLS=no TLS=true"},
		{bothPorts, "classic:31337 redis-tls:6380 redis:6379", "REDIS=:6379 REDIS_TLS=:6380 CLASSIC=:31337"},
		{movedPort, "classic:31337 redis-tls:6380", "REDIS=:6380 CLASSIC=:31337 TLS=true"},
		{"tls: {port: 6380, keepPlain: true}", "classic:31337 redis:6379", "REDIS=:6379 CLASSIC=:31337"},
	} {
		all := objects(t, mustRender(t, c.values))
		var flags []string
		for _, name := range strings.Fields("REDIS REDIS_TLS CLASSIC SENTINEL SENTINEL_AUTH SENTINEL_TLS TLS") {
			if value, set := env(t, all["StatefulSet/trivet"])["TRIVET_"+name]; set {
				flags = append(flags, name+"="+value)
			}
		}
		if got := strings.Join(flags, " "); got != c.flags {
			t.Errorf("%q: the nodes have %s", c.values, got)
		}
		ports := map[string]string{"the pod": listed(at(t, nodePod(t, all), "containers", 0, "ports"), "name", "containerPort")}
		for _, service := range []string{"trivet", "trivet-leader", "trivet-peers"} {
			ports[service] = listed(at(t, all["Service/"+service], "spec", "ports"), "targetPort", "port")
		}
		for where, got := range ports {
			if others.ReplaceAllString(got, "") != c.ports {
				t.Errorf("%q: %s has %s", c.values, where, got)
			}
		}
		allowed := strings.Fields(listed(at(t, all["NetworkPolicy/trivet"], "spec", "ingress", 0, "ports"), "port"))
		if want := slices.Sorted(slices.Values(regexp.MustCompile(`[a-z-]+`).FindAllString(c.ports, -1))); !slices.Equal(allowed, want) {
			t.Errorf("%q: the network policy allows %v", c.values, allowed)
		}
	}
	rejects(t, map[string]string{
		"tls: {enabled: true, existingSecret: t, keepPlain: true}": "set tls.port=6380",
		"tls: {port: 443}":                                                     "'/tls/port'",
		"sentinel: {enabled: true, tls: true}":                                 "sentinel.tls needs a certificate",
		"service: {type: NodePort, nodePorts: {sentinel: 30279}}":              "service.nodePorts.sentinel: that port is off",
		movedPort + "\nleaderService: {type: NodePort, nodePorts: {redis: 1}}": "These are on: classic, redis-tls",
	})
}

// TestJobsDuringSwitchToTLS has the Jobs of each step use a port that the pods of the step before have, too.
func TestJobsDuringSwitchToTLS(t *testing.T) {
	const jobs = "\nbackup: {enabled: true}\narchive: {enabled: true}\nrestore: {source: 's3://a/b'}"
	for values, want := range map[string]string{bothPorts: ":6379", movedPort: ":6380"} {
		checked := 0
		for file, text := range mustRender(t, values+jobs) {
			for _, addr := range regexp.MustCompile(`cluster\.local:63\d+`).FindAllString(text, -1) {
				checked++
				if !strings.HasSuffix(addr, want) || regexp.MustCompile(`TRIVET_TLS\b`).MatchString(text) != (want == ":6380") {
					t.Errorf("%s: %s connects to %s, or is wrong about its TLS", values, file, addr)
				}
			}
		}
		if checked < 10 {
			t.Errorf("%s: only %d addresses", values, checked)
		}
	}
}

// TestExternalPorts announces each port where a pod's own Service has it.
func TestExternalPorts(t *testing.T) {
	const nodePort = "external: {enabled: true, type: NodePort}\n"
	for _, c := range []struct{ values, ports, announced string }{
		{"external: {enabled: true, announce: 'a:6379'}\nsentinel: {enabled: true}", "redis:6379:<nil> sentinel:26379:<nil>", "a:6379,,"},
		{"external: {enabled: true, type: NodePort, announce: 'a:3037$(POD_INDEX)'}\nsentinel: {enabled: true}", "redis:6379:30371 sentinel:26379:30391", "a:30371,,a:30391"},
		{nodePort + bothPorts, "redis-tls:6380:30381 redis:6379:30371", "$(HOST_IP):30371,$(HOST_IP):30381,"},
		{nodePort + movedPort, "redis-tls:6380:30381", "$(HOST_IP):30381,,"},
	} {
		all := objects(t, mustRender(t, c.values))
		vars := env(t, all["StatefulSet/trivet"])
		announced := strings.ReplaceAll(vars["TRIVET_ANNOUNCE"]+","+vars["TRIVET_ANNOUNCE_TLS"]+","+vars["TRIVET_ANNOUNCE_SENTINEL"], "$(POD_INDEX)", "1")
		if ports := listed(at(t, all["Service/trivet-1"], "spec", "ports"), "targetPort", "port", "nodePort"); ports != c.ports || announced != c.announced {
			t.Errorf("%q: the Service has %s, and the pod announces %s", c.values, ports, announced)
		}
	}
}

// TestIngress leads to one pod, which knows the host's name, and only to the console.
func TestIngress(t *testing.T) {
	const ingress = "ingress: {enabled: true, host: q.example.org}\n"
	for _, c := range []struct{ values, pod, scheme, hosts string }{
		{"", "trivet.dev/role:leader", "http", "q.example.org"},
		{"leaderService: {enabled: false}", "pod-name:trivet-0", "http", "q.example.org"},
		{bothPorts + "\nclusterDomain: k8s.test", "trivet.dev/role:leader", "https", ".queues.svc.k8s.test,q.example.org"},
	} {
		all := objects(t, mustRender(t, ingress+c.values))
		service, made := all["Service/trivet-console"], all["Ingress/trivet-console"]
		if got := fmt.Sprint(at(t, service, "spec", "selector")); !strings.Contains(got, c.pod) || !strings.Contains(got, "instance:trivet") {
			t.Errorf("%q: the Service selects %s", c.values, got)
		}
		paths := at(t, made, "spec", "rules", 0, "http", "paths")
		if got := listed(paths, "path", "pathType"); got != "/:Exact /api:Prefix /console:Prefix /queues:Prefix" {
			t.Errorf("%q: the paths are %s", c.values, got)
		}
		if at(t, paths, 0, "backend", "service", "port", "name") != c.scheme || at(t, service, "spec", "ports", 0, "name") != c.scheme ||
			strings.Contains(fmt.Sprint(made), "backend-protocol:HTTPS") != (c.scheme == "https") {
			t.Errorf("%q: want %s to the pods:\n%v\n%v", c.values, c.scheme, made, service)
		}
		if got := env(t, all["StatefulSet/trivet"])["TRIVET_HTTP_HOSTS"]; got != c.hosts || at(t, made, "spec", "tls", 0, "hosts", 0) != "q.example.org" {
			t.Errorf("%q: the nodes accept %s, and the Ingress is %v", c.values, got, made)
		}
	}
	rejects(t, map[string]string{
		"ingress: {enabled: true}":                                                "ingress.host is empty",
		"ingress: {enabled: true, host: 'https://a.example'}":                     "'/ingress/host'",
		ingress + "auth: {enabled: false}":                                        "ingress.enabled without auth.enabled",
		"ingress: {enabled: true, host: a, tls: {enabled: false, secretName: b}}": "needs ingress.tls.enabled",
	})
}

// TestIngressHasConsole fails when the console gets a path that the Ingress does not pass on.
func TestIngressHasConsole(t *testing.T) {
	ingress := objects(t, mustRender(t, "ingress: {enabled: true, host: a}"))["Ingress/trivet-console"]
	paths := strings.Fields(listed(at(t, ingress, "spec", "rules", 0, "http", "paths"), "path"))
	routes := regexp.MustCompile(`mux\.Handle\w*\("(?:\w+ )?(/\w+)`).FindAllStringSubmatch(readFile(t, "../node/internal/console/console.go"), -1)
	if len(routes) < 3 {
		t.Fatalf("only %d routes found", len(routes))
	}
	for _, route := range routes {
		if !slices.Contains(paths, route[1]) {
			t.Errorf("the Ingress lacks %s", route[1])
		}
	}
}

// TestGuideValues renders the guide's examples.
func TestGuideValues(t *testing.T) {
	examples := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(readFile(t, "../docs/kubernetes.md"), -1)
	if len(examples) < 3 {
		t.Fatalf("only %d examples", len(examples))
	}
	for _, example := range examples {
		objects(t, mustRender(t, example[1]))
	}
}
