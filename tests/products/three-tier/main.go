// Three-tier runs a small application on loopback, records its traces at low load, and measures its
// capacity and its latency at 80 % of that capacity. It prints the measurements as CSV.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"time"
)

const (
	lowRate = 20
	// Enough users to keep every worker of the front end busy.
	users       = 48
	utilisation = 0.8
)

func main() {
	path := flag.String("traces", "traces.jsonl", "file for the traces of the low load, as OTLP JSON")
	low := flag.Duration("low", 120*time.Second, "duration of the low load; 0 skips it")
	saturated := flag.Duration("saturated", 30*time.Second, "duration of the capacity test; 0 skips it and the high load")
	high := flag.Duration("high", 140*time.Second, "duration of the load at 80 % of capacity")
	flag.Parse()
	if err := run(*path, *low, *saturated, *high); err != nil {
		log.Fatal(err)
	}
}

func run(path string, low, saturated, high time.Duration) error {
	traces := &traceFile{out: io.Discard}
	frontend, err := startApplication(traces)
	if err != nil {
		return err
	}
	fmt.Println("phase,rate_per_s,succeeded,failed,p50_ms,p99_ms")
	if low > 0 {
		file, err := os.Create(path)
		if err != nil {
			return err
		}
		traces.out = file
		measure("low", frontend, lowRate, low)
		if err := errors.Join(traces.finish(), file.Close()); err != nil {
			return err
		}
	}
	if saturated > 0 {
		requests := newLoad(frontend)
		capacity := requests.closedLoop(users, saturated)
		report("saturated", capacity, requests)
		if capacity == 0 {
			return errors.New("no request succeeded")
		}
		measure("high", frontend, utilisation*capacity, high)
	}
	return nil
}

func measure(phase string, frontend *service, rate float64, duration time.Duration) {
	requests := newLoad(frontend)
	requests.openLoop(rate, duration)
	report(phase, rate, requests)
}

func report(phase string, rate float64, requests *load) {
	fmt.Printf("%s,%.1f,%d,%d,%.1f,%.1f\n", phase, rate, len(requests.latencies), requests.failed,
		requests.percentileMs(50), requests.percentileMs(99))
}
