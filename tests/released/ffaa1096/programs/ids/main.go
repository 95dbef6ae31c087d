// Unique IDs from the node's name and a counter. It uses no timer and no goroutine, so its runs do
// not depend on the Go version.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
)

func main() {
	lines := bufio.NewScanner(os.Stdin)
	for count := 0; lines.Scan(); count++ {
		var request struct {
			Src, Dest string
			Body      struct {
				Type string
				ID   int `json:"msg_id"`
			}
		}
		if err := json.Unmarshal(lines.Bytes(), &request); err != nil {
			panic(err)
		}
		fmt.Printf(`{"src":%q,"dest":%q,"body":{"type":"%s_ok","in_reply_to":%d,"id":"%s-%d"}}`+"\n",
			request.Dest, request.Src, request.Body.Type, request.Body.ID, request.Dest, count)
	}
}
