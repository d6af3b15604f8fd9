// Package accounts is the part of KeyOrderFailoverTest's Go programs that is independent of the
// client. The programs take the same arguments as OrderedAccounts.java.
package accounts

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	Topic    = "accounts"
	Channel  = "ledger"
	InFlight = 100
)

// An Event is the body of a message.
type Event struct {
	Key    int `json:"key"`
	Number int `json:"number"`
}

// IsPublisher reports whether the program was started to publish rather than to consume.
func IsPublisher() bool { return os.Args[1] == "publish" }

// Nodes returns the TCP addresses of the nodes.
func Nodes() []string { return strings.Split(os.Args[2], ",") }

// Lookups returns the HTTP lookup addresses of the nodes.
func Lookups() []string { return strings.Split(os.Args[3], ",") }

// Publish sends each key's events in order, and retries each one until it is acknowledged.
func Publish(send func(key string, body []byte, attempt int) error) {
	keys, err := strconv.Atoi(os.Args[4])
	Check(err)
	count, err := strconv.Atoi(os.Args[5])
	Check(err)
	var publishers sync.WaitGroup
	for key := 0; key < keys; key++ {
		publishers.Add(1)
		go func(key int) {
			defer publishers.Done()
			attempt := key
			for number := 0; number < count; number++ {
				body, err := json.Marshal(Event{key, number})
				Check(err)
				for ; send(strconv.Itoa(key), body, attempt) != nil; attempt++ {
					time.Sleep(100 * time.Millisecond)
				}
				time.Sleep(10 * time.Millisecond)
			}
		}(key)
	}
	publishers.Wait()
}

// Handler returns a function that appends an event to the journal that all consumers share.
func Handler() func(body []byte) error {
	journal, err := os.OpenFile(os.Args[4], os.O_WRONLY|os.O_APPEND, 0)
	Check(err)
	return func(body []byte) error {
		var event Event
		Check(json.Unmarshal(body, &event))
		_, err := fmt.Fprintf(journal, "%d:%d\n", event.Key, event.Number)
		Check(err)
		time.Sleep(10 * time.Millisecond)
		return nil
	}
}

// Check ends the program if there is an error.
func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
