// The flows of asynq. The arguments name them, and each is reported as ../../../framework.ts describes.
package main

import (
	"fmt"
	"os"
	"sync"
)

var flows = map[string]func(*scope){
	"tasks":      tasks,
	"schedule":   schedule,
	"retry":      retry,
	"unique":     unique,
	"groups":     groups,
	"cancel":     cancel,
	"periodic":   periodic,
	"inspector":  inspector,
	"lease-lost": leaseLost,
	"bulk":       bulk,
}

func main() {
	if os.Args[1] == dyingWorkerFlag {
		dyingWorker(os.Args[2])
	}
	var running sync.WaitGroup
	for _, name := range os.Args[1:] {
		running.Go(func() { report(name) })
	}
	running.Wait()
}

func report(name string) {
	defer func() {
		if reason := recover(); reason != nil {
			fmt.Printf("failed %s: %v\n", name, reason)
		}
	}()
	flows[name](newScope(name))
	fmt.Println("ok", name)
}
