// A clock for retries whose pauses take no real time.

export function skippingClock() {
  const clock = {
    time: 0,
    monotonic: (): number => clock.time,
    async sleep(ms: number): Promise<void> {
      clock.time += ms
    },
  }
  return clock
}
