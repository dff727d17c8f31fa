// Package connection gives the target of a program, from its environment, in the terms of asynq.
package connection

import (
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/hibiken/asynq"
)

// Options names one address, Sentinels or a cluster.
func Options() asynq.RedisConnOpt {
	return withTimeout(0)
}

// PatientOptions wait longer than the default of three seconds, which is too short for busy machines.
func PatientOptions() asynq.RedisConnOpt {
	return withTimeout(2 * time.Minute)
}

func withTimeout(timeout time.Duration) asynq.RedisConnOpt {
	addresses := strings.Split(os.Getenv("FLOW_ADDRESSES"), ",")
	database, _ := strconv.Atoi(os.Getenv("FLOW_DATABASE"))
	switch os.Getenv("FLOW_MODE") {
	case "cluster":
		return asynq.RedisClusterClientOpt{Addrs: addresses, DialTimeout: timeout, ReadTimeout: timeout}
	case "sentinel":
		return asynq.RedisFailoverClientOpt{
			MasterName: os.Getenv("FLOW_MASTER"), SentinelAddrs: addresses, DB: database,
			DialTimeout: timeout, ReadTimeout: timeout,
		}
	default:
		return asynq.RedisClientOpt{Addr: addresses[0], DB: database, DialTimeout: timeout, ReadTimeout: timeout}
	}
}

// Queue is the name of a queue that no other program uses.
func Queue(name string) string {
	return os.Getenv("FLOW_PREFIX") + "-" + name
}
