// One finding of SLOTCAST HEALTH.

export type ClusterProblem = {
  readonly text: string
  /** Absent: the cluster needs no help. */
  readonly advice?: string
  /** The name of the node that is down. */
  readonly node?: string
  /** Only the problems that hold up no restart have one (operations.proto). */
  readonly kind?: string
}
