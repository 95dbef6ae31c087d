package main

import (
	"encoding/json"
	"log"
	"os"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// administer sends one request, and prints the response or the error as a line of JSON.
func administer(client *clientv3.Client, request, argument string) {
	ctx, cancel := callContext()
	defer cancel()
	id := func() uint64 { return must(strconv.ParseUint(argument, 10, 64)) }
	var response any
	var err error
	switch request {
	case "list":
		response, err = client.MemberList(ctx, clientv3.WithSerializable())
	case "add":
		response, err = client.MemberAdd(ctx, []string{argument})
	case "add-learner":
		response, err = client.MemberAddAsLearner(ctx, []string{argument})
	case "promote":
		response, err = client.MemberPromote(ctx, id())
	case "remove":
		response, err = client.MemberRemove(ctx, id())
	case "transfer":
		response, err = client.MoveLeader(ctx, id())
	default:
		log.Fatalf("unknown request %q", request)
	}
	if err != nil {
		response = map[string]string{"error": errorText(err)}
	}
	check(json.NewEncoder(os.Stdout).Encode(response))
}
