module glomers

go 1.21

require github.com/jepsen-io/maelstrom/demo/go v0.0.0-20230113211434-22f433519054
