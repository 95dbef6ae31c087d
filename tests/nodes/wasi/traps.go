// An echo node that first does something that a WASI host can get wrong. The tests select what by
// overwriting the value of trap in the built module.
package main

import (
	"bufio"
	"context"
	crand "crypto/rand"
	"encoding/json"
	"fmt"
	"log"
	"math/rand"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"time"
)

var trap = "<name of a trap>"
var retained [][]byte

var traps = map[string]func(){
	"log file": func() {
		file, err := os.OpenFile("/home/author/logs/node.log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		require(err == nil)
		for i := 0; i < 20; i++ {
			_, err = file.Write(make([]byte, 1<<20))
			require(err == nil)
		}
		_, err = os.ReadFile(file.Name())
		require(err != nil)
	},
	"data file": func() {
		_, err := os.Stat("data/state")
		require(os.IsNotExist(err) && os.MkdirAll("data", 0o755) == nil)
		require(os.WriteFile("data/new", []byte("longer"), 0o644) == nil)
		require(os.WriteFile("data/new", []byte("short"), 0o644) == nil)
		require(os.Rename("data/new", "data/state") == nil)
		text, _ := os.ReadFile("data/state")
		require(string(text) == "short")
	},
	"isolation": func() {
		// The test's working directory has this file, and its environment this variable.
		_, err := os.ReadFile("ping.toml")
		require(os.IsNotExist(err) && os.Getenv("PATH") == "")
		require(os.WriteFile("written-by-node", nil, 0o644) == nil)
		_, err = net.FileListener(os.NewFile(4, "socket"))
		require(err != nil)
	},
	"signal": func() {
		_, stop := signal.NotifyContext(context.Background(), os.Interrupt)
		time.Sleep(time.Millisecond)
		stop()
	},
	"timers": func() {
		start, ticks := time.Now(), 0
		ctx, cancel := context.WithTimeout(context.Background(), 250*time.Millisecond)
		defer cancel()
		for ticker := time.NewTicker(100 * time.Millisecond); ctx.Err() == nil; {
			select {
			case <-ticker.C:
				ticks++
			case <-ctx.Done():
			}
		}
		require(ticks == 2 && time.Since(start).Round(5*time.Millisecond) == 250*time.Millisecond)
	},
	"clock wait": func() {
		for start := time.Now(); time.Since(start) < 50*time.Millisecond; {
		}
	},
	"large log": func() { log.Print(strings.Repeat(strings.Repeat("x", 300)+"\n", 60_000)) },
	"clock loop": func() {
		for time.Now().Year() > 1 {
		}
	},
	"flag loop": func() {
		log.Print("entering the loop")
		var flag atomic.Bool
		go flag.Store(true)
		for !flag.Load() {
		}
	},
	"memory": func() {
		for {
			retained = append(retained, make([]byte, 32<<20))
		}
	},
	"panic":  func() { panic("on purpose") },
	"exit":   func() { os.Exit(7) },
	"stdout": func() { fmt.Println("debugging") },
	"idle":   func() { fmt.Println(`{"idle":null}`) },
	"flood": func() {
		for {
			fmt.Print(strings.Repeat("x", 1<<20))
		}
	},
}

func require(holds bool) {
	if !holds {
		panic("a requirement of the trap failed")
	}
}

// noise depends on each of Go's sources of randomness.
func noise() string {
	secret, closed := make([]byte, 4), make(chan int)
	_, _ = crand.Read(secret)
	close(closed)
	text := fmt.Sprint(secret, rand.Int())
	for key := range traps {
		select {
		case <-closed:
			text += key[:1]
		case <-closed:
		}
	}
	return text
}

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

func main() {
	name, out := strings.TrimSpace(trap), json.NewEncoder(os.Stdout)
	pending := traps[name]
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		var step struct {
			message
			Now *int64
			Msg *message
		}
		require(json.Unmarshal(in.Bytes(), &step) == nil)
		if step.Msg != nil {
			step.message = *step.Msg
		}
		if body := step.Body; body != nil {
			if body["type"] == "echo" && pending != nil {
				pending()
				pending = nil
			}
			body["type"], body["in_reply_to"] = body["type"].(string)+"_ok", body["msg_id"]
			body["noise"], body["lockstep"] = noise(), name == "lockstep"
			require(out.Encode(message{step.Dest, step.Src, body}) == nil)
		}
		if step.Now != nil {
			fmt.Println(`{"idle":null}`)
		}
	}
}
