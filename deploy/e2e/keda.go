package main

import (
	"context"
	"errors"
	"path/filepath"
	"time"
)

// queues is the namespace in which the documents install trivet.
const queues = "queues"

// prepareWorkers installs trivet as docs/kubernetes-start.md does, and has KEDA's images.
func prepareWorkers(ctx context.Context, s *suite) error {
	if err := prepareFirstSteps(ctx, s); err != nil {
		return err
	}
	if err := s.loadDefaultImage(ctx); err != nil {
		return err
	}
	dir, err := s.made(ctx, "keda")
	if err != nil {
		return err
	}
	for name, program := range map[string]string{"keda": "keda", "keda-metrics-apiserver": "keda-adapter"} {
		if err := s.kit.image(ctx, "ghcr.io/kedacore/"+name+":main", filepath.Join(dir, program)); err != nil {
			return err
		}
	}
	there := *s.kube
	there.namespace = queues
	r := release{kube: &there, name: "trivet", chart: s.chart()}
	return r.apply(ctx, true, "--create-namespace")
}

// scaleWorkers follows docs/kubernetes-keda.md.
func scaleWorkers(ctx context.Context, s *suite) (note string, err error) {
	dir, err := s.made(ctx, "keda")
	if err != nil {
		return "", err
	}
	defer func() { // KEDA must be there while what it scales goes
		end, cancel := context.WithTimeout(context.WithoutCancel(ctx), 6*time.Minute)
		defer cancel()
		scaled, keda := *s.kube, *s.kube
		scaled.namespace, keda.namespace = queues, "keda"
		err = errors.Join(err, scaled.deleteNamespace(end), unregisterMetrics(end, s.kube), keda.deleteNamespace(end))
	}()
	return s.walk(ctx, "kubernetes-keda.md",
		"helm repo add kedacore https://kedacore.github.io/charts", "kubectl apply --server-side -f "+dir+"/keda.yaml",
		"helm install keda kedacore/keda -n keda --create-namespace --wait", "kubectl -n keda rollout status deployment --timeout=2m")
}

// unregisterMetrics deletes KEDA's APIService. Kubernetes finishes deleting no namespace while an API
// is registered whose server is gone.
func unregisterMetrics(ctx context.Context, k *kube) error {
	const path = "/apis/apiregistration.k8s.io/v1/apiservices/v1beta1.external.metrics.k8s.io"
	return k.CoreV1().RESTClient().Delete().AbsPath(path).Do(ctx).Error()
}
