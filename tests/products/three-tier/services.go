package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"time"

	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel/propagation"
)

// A service is an HTTP server with a fixed number of workers. A request keeps its worker while it
// waits for other services, as in a servlet container.
type service struct {
	url   string
	route string
}

// A handler serves one request, and makes its calls through the caller.
type handler func(context.Context, *caller) error

// startApplication starts all services on loopback, and returns the front end.
func startApplication(traces *traceFile) (*service, error) {
	var failures []error
	start := func(name, route string, workers int, timeout time.Duration, serve handler) *service {
		started, err := listen(traces, name, route, workers, timeout, serve)
		failures = append(failures, err)
		return started
	}
	database := start("database", "/query", 4, 0, func(context.Context, *caller) error {
		work(12, 0.6)
		return nil
	})
	sessions := start("sessions", "/session", 4, 0, func(context.Context, *caller) error {
		work(3, 0.4)
		return nil
	})
	catalog := start("catalog", "/item", 7, 500*time.Millisecond, func(ctx context.Context, c *caller) error {
		work(5, 0.5)
		return c.get(ctx, database)
	})
	pricing := start("pricing", "/price", 6, 500*time.Millisecond, func(ctx context.Context, c *caller) error {
		work(10, 0.7)
		if rand.Float64() < 0.3 { // a cache miss
			return c.get(ctx, database)
		}
		return nil
	})
	frontend := start("frontend", "/product", 24, time.Second, func(ctx context.Context, c *caller) error {
		work(2, 0.4)
		if err := c.get(ctx, sessions); err != nil {
			return err
		}
		price := make(chan error)
		go func() { price <- c.get(ctx, pricing) }()
		if err := errors.Join(c.get(ctx, catalog), <-price); err != nil {
			return err
		}
		work(4, 0.5)
		return nil
	})
	return frontend, errors.Join(failures...)
}

// work sleeps for a log-normal time. Sleeping lets two cores stand in for 45 workers.
func work(medianMs, sigma float64) {
	time.Sleep(time.Duration(medianMs * math.Exp(sigma*rand.NormFloat64()) * float64(time.Millisecond)))
}

// listen starts a service. The timeout applies to each call that the service makes.
func listen(traces *traceFile, name, route string, workers int, timeout time.Duration, serve handler) (*service, error) {
	provider, err := traces.provider(name)
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	options := []otelhttp.Option{
		otelhttp.WithTracerProvider(provider),
		otelhttp.WithPropagators(propagation.TraceContext{}),
	}
	calls := &caller{http.Client{Transport: otelhttp.NewTransport(newTransport(), options...), Timeout: timeout}}
	busy := make(chan struct{}, workers)
	routes := http.NewServeMux()
	routes.HandleFunc("GET "+route, func(w http.ResponseWriter, r *http.Request) {
		busy <- struct{}{}
		defer func() { <-busy }()
		if err := serve(r.Context(), calls); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	})
	go func() { panic(http.Serve(listener, otelhttp.NewHandler(routes, name, options...))) }()
	return &service{url: "http://" + listener.Addr().String(), route: route}, nil
}

// newTransport keeps connections open, and ignores any proxy in the environment.
func newTransport() *http.Transport {
	return &http.Transport{MaxIdleConnsPerHost: 256}
}

type caller struct {
	client http.Client
}

func (c *caller) get(ctx context.Context, to *service) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, to.url+to.route, nil)
	if err != nil {
		return err
	}
	response, err := c.client.Do(request)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", to.route, response.Status)
	}
	return errors.Join(err, response.Body.Close())
}
