package slotcast

import "strings"

const (
	slotCount = 16384
	noSlot    = -1 // any node will do
	everySlot = -2 // the nodes take turns, as for a queue with partitions
)

// slotOf is the CRC-16/XMODEM of a key's hash tag, or else of the key.
func slotOf(key string) int {
	if tag := hashTag(key); tag != "" {
		key = tag
	}
	var crc uint16
	for i := range len(key) {
		crc ^= uint16(key[i]) << 8
		for range 8 {
			crc = crc<<1 ^ crc>>15*0x1021
		}
	}
	return int(crc % slotCount)
}

func hashTag(key string) string {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, ok := strings.Cut(rest, "}"); ok {
		return tag
	}
	return ""
}

// companion names a key in the slot of another.
func companion(key, suffix string) string {
	if hashTag(key) == "" {
		key = "{" + key + "}"
	}
	return key + ":" + suffix
}
