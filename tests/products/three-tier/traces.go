package main

import (
	"context"
	"errors"
	"io"
	"sync"

	"go.opentelemetry.io/collector/pdata/ptrace"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// A traceFile receives the SDK's OTLP batches, and writes one JSON object per line with the
// encoder that the OpenTelemetry Collector's file exporter uses.
type traceFile struct {
	mutex     sync.Mutex
	out       io.Writer
	providers []*sdk.TracerProvider
}

func (f *traceFile) provider(service string) (*sdk.TracerProvider, error) {
	exporter, err := otlptrace.New(context.Background(), f)
	if err != nil {
		return nil, err
	}
	provider := sdk.NewTracerProvider(
		sdk.WithBatcher(exporter),
		sdk.WithResource(resource.NewSchemaless(attribute.String("service.name", service))),
	)
	f.providers = append(f.providers, provider)
	return provider, nil
}

// finish writes the pending spans. Later spans are still encoded, so that tracing costs the same at
// every load, but they are discarded.
func (f *traceFile) finish() error {
	var failures []error
	for _, provider := range f.providers {
		failures = append(failures, provider.ForceFlush(context.Background()))
	}
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.out = io.Discard
	return errors.Join(failures...)
}

func (f *traceFile) Start(context.Context) error { return nil }

func (f *traceFile) Stop(context.Context) error { return nil }

func (f *traceFile) UploadTraces(_ context.Context, spans []*otlp.ResourceSpans) error {
	encoded, err := proto.Marshal(&otlp.TracesData{ResourceSpans: spans})
	if err != nil {
		return err
	}
	batch, err := (&ptrace.ProtoUnmarshaler{}).UnmarshalTraces(encoded)
	if err != nil {
		return err
	}
	line, err := (&ptrace.JSONMarshaler{}).MarshalTraces(batch)
	if err != nil {
		return err
	}
	f.mutex.Lock()
	defer f.mutex.Unlock()
	_, err = f.out.Write(append(line, '\n'))
	return err
}
