// Command main keeps the contract of every client (test/compat/grpc-clients): it appends to streams and consumes them,
// publishes and listens.
//
//	main ADDRESS[,ADDRESS...] STREAM[,STREAM...] CHANNEL[,CHANNEL...] GROUP RATE
//
// It appends RATE entries a second and publishes until a line `stop` comes in, and consumes and listens until
// `end` or the end of the input. It tells what happens as lines of JSON; the last one counts them. Without a
// cluster, and when something fails for good, it ends with status 1.
package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "example.com/slotcast/gen/slotcastv1"
	"example.com/slotcast/slotcast"
)

const (
	atOnce          = 256 // appends
	credit          = 512 // entries of a node
	messagesASecond = 20
	messageBytesMax = 64 << 20
	patience        = 30 * time.Second
	firstAnswer     = 5 * time.Second
	drain           = 5 * time.Second
)

// event is a line of what happens.
type event map[string]any

var (
	telling sync.Mutex
	told    = map[string]int{} // how often each event
)

func tell(name string, values event) {
	line := event{"event": name}
	for key, value := range values {
		line[key] = value
	}
	telling.Lock()
	defer telling.Unlock()
	told[name]++
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		os.Exit(1) // nobody listens
	}
}

func count(name string) int {
	telling.Lock()
	defer telling.Unlock()
	return told[name]
}

func fail(err error) {
	tell("failed", event{"text": err.Error()})
	os.Exit(1)
}

// findCluster ends the program with one line when no node answers.
func findCluster(addresses []string, conn func(address string) *grpc.ClientConn) {
	ctx, cancel := context.WithTimeout(context.Background(), firstAnswer)
	defer cancel()
	answers := make(chan error, len(addresses))
	for _, address := range addresses {
		go func() {
			_, err := pb.NewClusterServiceClient(conn(address)).GetTopology(ctx, &pb.GetTopologyRequest{})
			if err != nil {
				err = fmt.Errorf("%s: %s", address, status.Convert(err).Message())
			}
			answers <- err
		}()
	}
	var silent []string
	for range addresses {
		err := <-answers
		if err == nil {
			return
		}
		silent = append(silent, err.Error())
	}
	fmt.Fprintln(os.Stderr, "no cluster answers:", strings.Join(silent, "; "))
	os.Exit(1)
}

// transport is TLS if SLOTCAST_CACERT names the file with the authority that signs the nodes' certificates.
func transport() credentials.TransportCredentials {
	file := os.Getenv("SLOTCAST_CACERT")
	if file == "" {
		return insecure.NewCredentials()
	}
	secure, err := credentials.NewClientTLSFromFile(file, "")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return secure
}

// login names the user in each call.
type login string

func (l login) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte(l))}, nil
}

func (login) RequireTransportSecurity() bool { return false }

// connections makes one to each address. gRPC would let two minutes pass before it dials a node again that was
// away for long.
func connections() func(address string) *grpc.ClientConn {
	retry := backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 2, MaxDelay: time.Second}
	params := grpc.ConnectParams{Backoff: retry, MinConnectTimeout: time.Second}
	options := []grpc.DialOption{
		grpc.WithTransportCredentials(transport()),
		grpc.WithConnectParams(params),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(messageBytesMax)),
	}
	if password := os.Getenv("SLOTCAST_PASSWORD"); password != "" {
		user := cmp.Or(os.Getenv("SLOTCAST_USER"), "default")
		options = append(options, grpc.WithPerRPCCredentials(login(user+":"+password)))
	}
	var mu sync.Mutex
	conns := map[string]*grpc.ClientConn{}
	return func(address string) *grpc.ClientConn {
		mu.Lock()
		defer mu.Unlock()
		if conns[address] == nil {
			conn, err := grpc.NewClient(address, options...)
			if err != nil {
				panic(err) // it is no address
			}
			conns[address] = conn
		}
		return conns[address]
	}
}

// appendAll appends rate entries a second until stop is closed, and waits for their answers.
func appendAll(client *slotcast.Client, keys []string, rate float64, stop <-chan struct{}) {
	var work sync.WaitGroup
	defer work.Wait()
	room := make(chan struct{}, atOnce)
	begin := time.Now()
	for number := 0; ; number++ {
		due := begin.Add(time.Duration(float64(number) / rate * float64(time.Second)))
		select {
		case <-stop:
			return
		case <-time.After(time.Until(due)):
		}
		room <- struct{}{}
		key, value := keys[number%len(keys)], fmt.Sprintf("go-%d", number)
		work.Go(func() {
			defer func() { <-room }()
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			fields := []*pb.Field{{Name: []byte("value"), Value: []byte(value)}}
			request := &pb.StreamServiceAppendRequest{Key: []byte(key), Fields: fields}
			answer := &pb.StreamServiceAppendResponse{}
			if err := client.Call(ctx, key, pb.StreamService_Append_FullMethodName, request, answer); err != nil {
				fail(err)
				return
			}
			tell("appended", event{"key": key, "id": answer.Id, "value": value})
		})
	}
}

// publishAll publishes round robin until stop is closed. The messages of a channel go one after the other: each
// waits for what became of the one before.
func publishAll(client *slotcast.Client, channels []string, stop <-chan struct{}) {
	var work sync.WaitGroup
	defer work.Wait()
	pause := time.Second * time.Duration(len(channels)) / messagesASecond
	for turn, channel := range channels {
		work.Go(func() {
			for number := turn; ; number += len(channels) {
				select {
				case <-stop:
					return
				case <-time.After(pause):
				}
				publish(client, channel, fmt.Sprintf("go-%d", number))
			}
		})
	}
}

func publish(client *slotcast.Client, channel, value string) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	publication := &pb.Publication{Channel: []byte(channel), Payload: []byte(value), Sharded: true}
	request, answer := &pb.PublishRequest{Publication: publication}, &pb.PublishResponse{}
	err := client.Call(ctx, channel, pb.PubSubService_Publish_FullMethodName, request, answer)
	if err == nil {
		tell("published", event{"key": channel, "value": value, "count": answer.Receivers})
	} else if !slices.Contains(slotcast.InDoubt, status.Code(err)) {
		fail(err)
	}
}

// configure lets the broker deliver an entry again if its consumer dies or nacks it. After the third failure it is
// a dead letter.
func configure(client *slotcast.Client, keys []string, group string) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	wait := &pb.Backoff{Min: durationpb.New(100 * time.Millisecond), Max: durationpb.New(5 * time.Second)}
	settings := &pb.GroupSettings{Lease: durationpb.New(10 * time.Second), MaxDeliveries: proto.Uint32(3), Backoff: wait}
	for _, key := range keys {
		if err := client.Configure(ctx, key, group, settings); err != nil {
			fail(err)
		}
	}
}

func handle(d *slotcast.Delivery) {
	fields := map[string]string{}
	for _, field := range d.Entry.Fields {
		fields[string(field.Name)] = string(field.Value)
	}
	key, id, deliveries := d.Key, d.Entry.Id, d.GetDeliveriesBefore()+1
	value, hasValue := fields["value"]
	if !hasValue {
		if _, err := d.Nack("it has no value"); err != nil {
			fail(err)
		}
		tell("nacked", event{"key": key, "id": id, "deliveries": deliveries})
		return
	}
	tell("entry", event{"key": key, "id": id, "deliveries": deliveries, "value": value, "redelivered": d.Redelivered})
	workMs, _ := strconv.Atoi(fields["work_ms"])
	time.Sleep(time.Duration(workMs) * time.Millisecond)
	count, err := d.Ack()
	if err != nil {
		fail(err)
	}
	tell("settled", event{"key": key, "id": id, "deliveries": deliveries, "count": count})
}

func hear(heard *pb.SubscribeEvent) {
	if message := heard.GetMessage(); message != nil {
		tell("message", event{"key": string(message.Channel), "value": string(message.Payload)})
	} else if started := heard.GetStarted(); started != nil {
		tell("subscribed", event{"key": string(started.Name)})
	}
}

func main() {
	if len(os.Args) != 6 {
		fmt.Fprintln(os.Stderr, "usage: main ADDRESS[,...] STREAM[,...] CHANNEL[,...] GROUP RATE")
		os.Exit(2)
	}
	rate, err := strconv.ParseFloat(os.Args[5], 64)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	keys, channels := strings.Split(os.Args[2], ","), strings.Split(os.Args[3], ",")
	producer := fmt.Sprintf("go-%d-%d", os.Getpid(), time.Now().UnixNano())
	addresses, conn := strings.Split(os.Args[1], ","), connections()
	findCluster(addresses, conn)
	client := slotcast.NewClient(producer, addresses, conn)
	configure(client, keys, os.Args[4])

	ctx, end := context.WithCancel(context.Background())
	var listening, working sync.WaitGroup
	listening.Go(func() {
		open := &pb.ConsumeOpen{Group: []byte(os.Args[4]), Consumer: []byte("go")}
		if err := client.Consume(ctx, keys, open, credit, handle); err != context.Canceled {
			fail(err)
		}
	})
	listening.Go(func() {
		if err := client.Subscribe(ctx, channels, hear); err != context.Canceled {
			fail(err)
		}
	})
	stop := make(chan struct{})
	working.Go(func() { appendAll(client, keys, rate, stop) })
	working.Go(func() { publishAll(client, channels, stop) })

	stopping := sync.OnceFunc(func() {
		close(stop)
		working.Wait()
		tell("stopped", nil)
	})
	for lines := bufio.NewScanner(os.Stdin); lines.Scan() && lines.Text() != "end"; {
		if lines.Text() == "stop" {
			stopping()
		}
	}
	stopping()
	// Others of the group may have some of it.
	for until := time.Now().Add(drain); count("settled") < count("appended") && time.Now().Before(until); {
		time.Sleep(50 * time.Millisecond)
	}
	end()
	listening.Wait()
	counts := event{"redirects": client.Redirects.Load()}
	for _, name := range []string{"appended", "settled", "published", "message"} {
		counts[name] = count(name)
	}
	tell("done", counts)
}
