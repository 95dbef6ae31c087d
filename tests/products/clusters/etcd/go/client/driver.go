package main

import (
	"fmt"
	"io"
	"math/rand"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// driver makes one client's calls as `calls.py` planned them, and logs them as `CallDriver.java` does.
// Times are in nanoseconds since the start of the run.
type driver struct {
	store *store
	plan  map[string][]string
	// The log is unbuffered, so that SIGKILL loses nothing.
	log  *os.File
	zero int64
	// The running totals of the mix's weights.
	weights []float64

	mutex  sync.Mutex
	random *rand.Rand
}

// runWorkload follows the commands on standard input: `connect`, then `start ZERO` or `restart ZERO`.
func runWorkload(store *store, planFile, logFile string) {
	d := newDriver(store, planFile, logFile)
	var command string
	for must(fmt.Scan(&command)); command == "connect"; must(fmt.Scan(&command)) {
		store.connect()
		fmt.Println("ready")
	}
	must(fmt.Scan(&d.zero))
	var from int64
	if command == "restart" {
		from = d.now()
	}
	d.write(from, "note", "started")
	go d.arrive(from)
	var count atomic.Int64
	for range d.number("users") {
		go d.thinkAndCall(&count)
	}
	must(io.Copy(io.Discard, os.Stdin))
}

func newDriver(store *store, planFile, logFile string) *driver {
	d := &driver{store: store, plan: map[string][]string{}}
	for line := range strings.Lines(string(must(os.ReadFile(planFile)))) {
		key, value, _ := strings.Cut(line, "=")
		d.plan[key] = strings.Fields(value)
	}
	total := 0.0
	for _, weight := range d.plan["weights"] {
		total += must(strconv.ParseFloat(weight, 64))
		d.weights = append(d.weights, total)
	}
	d.log = must(os.OpenFile(logFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644))
	d.random = rand.New(rand.NewSource(d.number("seed")))
	return d
}

// arrive runs an open loop. A call counts from its arrival, even if the process was frozen then.
func (d *driver) arrive(from int64) {
	for index, word := range d.plan["arrivals"] {
		if at := must(strconv.ParseInt(word, 10, 64)); at >= from {
			time.Sleep(time.Duration(at - d.now()))
			go d.call(int64(index), at)
		}
	}
}

func (d *driver) thinkAndCall(count *atomic.Int64) {
	think := d.number("think")
	for at := d.number("start") + think; at < d.number("stop"); at = d.now() + think {
		time.Sleep(time.Duration(at - d.now()))
		d.call(count.Add(1)-1, at)
	}
}

func (d *driver) call(index, at int64) {
	serial := d.number("first") + index*d.number("stride")
	kind, key := d.choose()
	d.write(at, "call", serial, kind, key)
	if result, err := d.store.perform(kind, key); err == nil {
		d.write(d.now(), "ok", serial, result)
	} else {
		d.write(d.now(), "failed", serial, errorText(err))
	}
}

func (d *driver) choose() (kind, key string) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	index, _ := slices.BinarySearch(d.weights, d.random.Float64()*slices.Max(d.weights))
	return d.plan["kinds"][index], fmt.Sprint(d.random.Int63n(d.number("keys")))
}

// now reads the clock that all processes share.
func (d *driver) now() int64 {
	var now unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	return now.Nano() - d.zero
}

func (d *driver) number(key string) int64 {
	return must(strconv.ParseInt(d.plan[key][0], 10, 64))
}

func (d *driver) write(words ...any) {
	must(fmt.Fprintln(d.log, words...))
}
