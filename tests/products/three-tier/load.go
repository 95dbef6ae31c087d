package main

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"
)

const clientTimeout = 2 * time.Second

// A load sends requests to one service and collects their results. It is not traced.
type load struct {
	target    *service
	caller    caller
	requests  sync.WaitGroup
	mutex     sync.Mutex
	latencies []time.Duration
	failed    int
}

func newLoad(target *service) *load {
	return &load{target: target, caller: caller{http.Client{Transport: newTransport(), Timeout: clientTimeout}}}
}

// send makes one request. Its latency counts from the scheduled time, which avoids coordinated omission.
func (l *load) send(scheduled time.Time) {
	err := l.caller.get(context.Background(), l.target)
	latency := time.Since(scheduled)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if err != nil {
		l.failed++
	} else {
		l.latencies = append(l.latencies, latency)
	}
}

// openLoop sends requests as a Poisson process, and waits for the last response.
func (l *load) openLoop(perSecond float64, duration time.Duration) {
	end := time.Now().Add(duration)
	for next := time.Now(); next.Before(end); {
		scheduled := next
		time.Sleep(time.Until(scheduled))
		l.requests.Go(func() { l.send(scheduled) })
		next = next.Add(time.Duration(rand.ExpFloat64() / perSecond * float64(time.Second)))
	}
	l.requests.Wait()
}

// closedLoop keeps one request pending for each user, and returns the successes per second.
func (l *load) closedLoop(users int, duration time.Duration) float64 {
	start := time.Now()
	for range users {
		l.requests.Go(func() {
			for time.Since(start) < duration {
				l.send(time.Now())
			}
		})
	}
	l.requests.Wait()
	return float64(len(l.latencies)) / time.Since(start).Seconds()
}

// percentileMs returns a percentile of the successful requests, by the nearest rank.
func (l *load) percentileMs(percent int) float64 {
	if len(l.latencies) == 0 {
		return 0
	}
	slices.Sort(l.latencies)
	return l.latencies[(len(l.latencies)*percent+99)/100-1].Seconds() * 1000
}
