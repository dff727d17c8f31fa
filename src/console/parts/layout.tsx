// The frame of a page: its heading, sections, figures, and what stands in place of missing data.

import type { ComponentChildren } from 'preact'
import { useEffect } from 'preact/hooks'
import type { Resource } from '../state/resource.ts'
import { failureOf } from '../text/failure.ts'

export type Tone = 'ok' | 'warning' | 'bad' | 'plain'
type Parent = { children?: ComponentChildren }

/** @param title of the browser's tab, and the heading unless there are children */
export function Heading(props: Parent & { title: string; tools?: ComponentChildren }) {
  useTitle(props.title)
  return (
    <div class="heading">
      <h1>{props.children ?? props.title}</h1>
      <div class="tools">{props.tools}</div>
    </div>
  )
}

export function useTitle(title: string): void {
  useEffect(() => {
    document.title = `${title} · Slotcast`
  }, [title])
}

export function Section(
  props: Parent & { title: string; note?: string; tools?: ComponentChildren },
) {
  return (
    <section aria-label={props.title}>
      <div class="heading">
        <h2>
          {props.title} {props.note && <small>{props.note}</small>}
        </h2>
        <div class="tools">{props.tools}</div>
      </div>
      {props.children}
    </section>
  )
}

export function Tag({ tone, children }: Parent & { tone: Tone }) {
  return <span class={`tag ${tone}`}>{children}</span>
}

/** Figures by their label. Those that are null are left out. */
export function Facts({ of }: { of: Readonly<Record<string, ComponentChildren>> }) {
  const shown = Object.entries(of).filter(([, value]) => value !== null)
  return (
    <dl class="facts">
      {shown.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

/** Says that there is nothing, and what the next step is. */
export function Empty({ title, children }: Parent & { title: string }) {
  return (
    <div class="empty">
      <b>{title}</b>
      {children && <div>{children}</div>}
    </div>
  )
}

/** Names the nodes whose part of an answer is missing. */
export function Missing({ nodes }: { nodes: readonly string[] }) {
  if (nodes.length === 0) return null
  return <p class="note warning">Incomplete: {nodes.join(', ')} did not answer.</p>
}

type LoadedProps<T> = {
  of: Resource<T>
  /** Stands for data that does not exist. */
  absent?: ComponentChildren
  children: (data: T) => ComponentChildren
}

/** Shows the data, marked if it is old, or else why there is none. */
export function Loaded<T>({ of: { data, error }, absent, children }: LoadedProps<T>) {
  if (data !== null) {
    return (
      <div class={error === null ? 'stack' : 'stack old'}>
        {/* The banner tells of a node that does not answer. */}
        {error !== null && error.status !== 0 && (
          <p class="note warning">This data is out of date. {failureOf(error)}</p>
        )}
        {children(data)}
      </div>
    )
  }
  if (error === null) return <div class="empty loading">Loading…</div>
  if (error.status === 404 && absent) return <>{absent}</>
  const title =
    error.status === 403
      ? 'You do not have permission to see this'
      : 'This cannot be shown right now'
  return <Empty title={title}>{failureOf(error)}</Empty>
}
