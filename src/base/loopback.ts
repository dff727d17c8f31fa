// Whether an address is on this machine. What a proxy claims does not count.

/** IPv4 addresses within IPv6 are written like this by the system. */
const MAPPED = /^::ffff:(?=127\.)/i
const LOOPBACK = /^(127(\.\d{1,3}){3}|::1|localhost|.+\.localhost)$/i

/** @param host an IP address without brackets, or a name */
export function isLoopback(host: string): boolean {
  return LOOPBACK.test(host.replace(MAPPED, ''))
}

/** @param address of a client: `host:port`, with or without brackets */
export function isLocalClient(address: string): boolean {
  return isLoopback(hostOf(address))
}

/** @param address `host:port`, with or without brackets */
export function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':')).replace(/^\[|\]$/g, '')
}
