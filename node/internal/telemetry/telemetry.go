// Package telemetry sends a node's metrics, and traces of its slow commands, to an
// OpenTelemetry collector by OTLP over HTTP. Spans have no arguments of commands.
package telemetry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	bridge "go.opentelemetry.io/contrib/bridges/prometheus"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/resource"
	tracesdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/trivetdb/trivet/node/internal/stats"
)

// Options say what is sent where.
type Options struct {
	Endpoint string // URL of the collector; "": as the variables OTEL_EXPORTER_OTLP_… say
	Node     string // its name
	Version  string // of trivet
	Metrics  prometheus.Gatherer
	Log      *slog.Logger
}

// An Exporter sends in the background. A nil one does nothing.
type Exporter struct {
	metrics *metric.MeterProvider
	traces  *tracesdk.TracerProvider
	tracer  trace.Tracer
}

// Open starts to send. It returns nil where neither the options nor the variables of
// OpenTelemetry name a collector. One that cannot be reached is no error: it may come later.
func Open(opts Options) (*Exporter, error) {
	named := cmp.Or(opts.Endpoint, os.Getenv("OTEL_EXPORTER_OTLP_ENDPOINT"))
	sendMetrics := wanted("METRICS", named)
	sendTraces := wanted("TRACES", named)
	if !sendMetrics && !sendTraces {
		return nil, nil
	}
	// The library has one handler in a process.
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { opts.Log.Warn("cannot export telemetry; check the collector", "err", err) }))
	ctx := context.Background()
	// The variables OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES take precedence.
	of, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithAttributes(
		attribute.String("service.name", "trivet"),
		attribute.String("service.version", opts.Version),
		attribute.String("service.instance.id", opts.Node),
	), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("variables of OpenTelemetry: %w", err)
	}
	e := &Exporter{}
	if sendMetrics {
		var to []otlpmetrichttp.Option
		if opts.Endpoint != "" {
			to = append(to, otlpmetrichttp.WithEndpointURL(below(opts.Endpoint, "metrics")))
		}
		sender, err := otlpmetrichttp.New(ctx, to...)
		if err != nil {
			return nil, fmt.Errorf("metrics by OTLP: %w", err)
		}
		reader := metric.NewPeriodicReader(sender, metric.WithProducer(bridge.NewMetricProducer(bridge.WithGatherer(opts.Metrics))))
		e.metrics = metric.NewMeterProvider(metric.WithReader(reader), metric.WithResource(of))
	}
	if sendTraces {
		var to []otlptracehttp.Option
		if opts.Endpoint != "" {
			to = append(to, otlptracehttp.WithEndpointURL(below(opts.Endpoint, "traces")))
		}
		sender, err := otlptracehttp.New(ctx, to...)
		if err != nil {
			e.Close()
			return nil, fmt.Errorf("traces by OTLP: %w", err)
		}
		e.traces = tracesdk.NewTracerProvider(tracesdk.WithBatcher(sender), tracesdk.WithResource(of))
		e.tracer = e.traces.Tracer("trivet")
	}
	return e, nil
}

// wanted reports whether a signal, METRICS or TRACES, has a collector and is not turned off.
func wanted(signal, endpoint string) bool {
	return cmp.Or(endpoint, os.Getenv("OTEL_EXPORTER_OTLP_"+signal+"_ENDPOINT")) != "" &&
		os.Getenv("OTEL_"+signal+"_EXPORTER") != "none" && !strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true")
}

// CheckEndpoint says why a collector's URL is not right.
func CheckEndpoint(s string) error {
	if u, err := url.Parse(s); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return errors.New("use the URL of a collector's port for OTLP over HTTP, such as http://collector:4318")
	}
	return nil
}

// below returns where a collector takes a signal. The endpoint is valid.
func below(endpoint, signal string) string {
	to, _ := url.JoinPath(endpoint, "v1", signal)
	return to
}

// Slow sends a command that took long, as a span. It does not wait.
func (e *Exporter) Slow(c stats.SlowCommand) {
	if e == nil || e.traces == nil {
		return
	}
	_, span := e.tracer.Start(context.Background(), c.Command, trace.WithSpanKind(trace.SpanKindServer),
		trace.WithTimestamp(c.At.Add(-c.Took)), trace.WithAttributes(
			attribute.String("db.system.name", "trivet"),
			attribute.String("db.operation.name", c.Command),
			attribute.Int("db.operation.batch.size", c.More+1),
			attribute.Int("trivet.keys", c.Keys),
			attribute.String("user.name", c.User),
		))
	span.End(trace.WithTimestamp(c.At))
}

// Flush sends what is there, until ctx ends.
func (e *Exporter) Flush(ctx context.Context) {
	if e == nil {
		return
	}
	var faults []error
	if e.traces != nil {
		faults = append(faults, e.traces.ForceFlush(ctx))
	}
	if e.metrics != nil {
		faults = append(faults, e.metrics.ForceFlush(ctx))
	}
	if err := errors.Join(faults...); err != nil {
		otel.Handle(err)
	}
}

// Close ends at once, whatever has not been sent.
func (e *Exporter) Close() {
	if e == nil {
		return
	}
	ctx, cancel := context.WithDeadline(context.Background(), time.Now())
	defer cancel()
	if e.traces != nil {
		e.traces.Shutdown(ctx)
	}
	if e.metrics != nil {
		e.metrics.Shutdown(ctx)
	}
}
