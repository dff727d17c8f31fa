// The bounds of a page of jobs that a node gathers from the streams of a queue.

export const PAGE_JOBS_DEFAULT = 100
/** A page that is smaller goes on in the next partition. */
export const PAGE_BYTES_MIN = 512 * 1024
/** Commands of one call of `list`. */
export const PAGE_READS_MAX = 128
