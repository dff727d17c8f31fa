package slotcast

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

const defaultHost, defaultPort = "127.0.0.1", "7101"

var addressPattern = regexp.MustCompile(`^(?:\[(.+)\]|([\w.-]+))(?::(\d+))?$`)

// parseTarget returns the addresses, and the options completed by the URL. Its errors quote nothing of the target,
// since any part of a malformed one may be the password.
func parseTarget(target string, options Options) (addresses []string, _ Options, err error) {
	hosts := strings.TrimSpace(target)
	if scheme, rest, isURL := strings.Cut(hosts, "://"); isURL {
		if hosts, err = parseURL(scheme, rest, &options); err != nil {
			return nil, options, err
		}
	}
	if options.Database < 0 || options.Database > 15 {
		return nil, options, invalid("the database must be from 0 to 15")
	}
	if strings.Contains(options.User, ":") {
		return nil, options, invalid("the name of a user cannot have a colon")
	}
	for i, host := range strings.Split(cmp.Or(hosts, defaultHost), ",") {
		address, ok := parseAddress(strings.TrimSpace(host))
		if !ok {
			return nil, options, invalid("address %d of the target is not host, host:port or [IPv6]:port", i+1)
		}
		addresses = append(addresses, address)
	}
	return addresses, options, nil
}

// parseURL does without url.Parse, which refuses several hosts and quotes the password.
func parseURL(scheme, rest string, options *Options) (hosts string, err error) {
	switch strings.ToLower(scheme) {
	case "slotcast":
	case "slotcasts":
		options.TLS = cmp.Or(options.TLS, &tls.Config{})
	case "redis", "rediss":
		return "", invalid("this is no Redis client: use slotcast:// and the gRPC port, %s by default", defaultPort)
	default:
		return "", invalid("a URL must begin with slotcast:// or slotcasts://")
	}
	if at := strings.LastIndexByte(rest, '@'); at >= 0 {
		user, password, _ := strings.Cut(rest[:at], ":")
		user, userErr := url.PathUnescape(user)
		password, passwordErr := url.PathUnescape(password)
		if userErr != nil || passwordErr != nil {
			return "", invalid("the login in the URL has a %% that begins no escape: write it as %%25")
		}
		options.User, options.Password = cmp.Or(options.User, user), cmp.Or(options.Password, password)
		rest = rest[at+1:]
	}
	if strings.ContainsAny(rest, "?#") {
		return "", invalid("the URL cannot have a query or a fragment")
	}
	hosts, path, _ := strings.Cut(rest, "/")
	database, err := strconv.Atoi(cmp.Or(path, "0"))
	if err != nil {
		return "", invalid("the path of the URL must be the number of a database")
	}
	options.Database = cmp.Or(options.Database, database)
	return hosts, nil
}

func parseAddress(text string) (address string, ok bool) {
	match := addressPattern.FindStringSubmatch(text)
	if match == nil {
		return "", false
	}
	ip, name, port := match[1], match[2], cmp.Or(match[3], defaultPort)
	if _, err := netip.ParseAddr(ip); ip != "" && err != nil {
		return "", false
	}
	number, err := strconv.ParseUint(port, 10, 16)
	return net.JoinHostPort(ip+name, port), err == nil && number > 0
}
