// Command client runs one client's workload, or sends one administrative request:
//
//	client -endpoints URLS [-deadline D] [-serializable] [-size N] calls PLAN LOG
//	client -endpoints URL [-deadline D] list | add URL | add-learner URL | promote ID | remove ID | transfer ID
package main

import (
	"context"
	"flag"
	"log"
	"regexp"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	endpoints    = flag.String("endpoints", "", "client URLs, separated by commas")
	deadline     = flag.Duration("deadline", 0, "deadline of each call, or 0 for none")
	serializable = flag.Bool("serializable", false, "read from the member's local state")
	size         = flag.Int("size", 8, "bytes in each written value")

	address = regexp.MustCompile(`\d+(\.\d+){3}:\d+`)
)

func main() {
	flag.Parse()
	client := must(clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ",")}))
	if flag.Arg(0) == "calls" {
		runWorkload(newStore(client), flag.Arg(1), flag.Arg(2))
	} else {
		administer(client, flag.Arg(0), flag.Arg(1))
	}
}

func callContext() (context.Context, context.CancelFunc) {
	if *deadline == 0 {
		return context.WithCancel(context.Background())
	}
	return context.WithTimeout(context.Background(), *deadline)
}

// errorText omits addresses, so that errors with the same cause are counted together.
func errorText(err error) string {
	return address.ReplaceAllString(strings.ReplaceAll(err.Error(), "\n", " "), "ADDRESS")
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
