// Compares two versions of a module in the compiler. Assignability would not do: it overlooks a lost option, and two
// classes with private fields never match.

/** The compiler's error names the paths. */
export type None<Paths extends never> = Paths

/** The paths of the members, arguments and options that `Old` has and `New` lacks, such as `.connect().close`. */
export type Lost<Old, New, Depth extends 0[] = []> = Depth['length'] extends 7
  ? never
  : 0 extends 1 & Old
    ? never
    : LostOfEach<NonNullable<Awaited<Old>>, NonNullable<Awaited<New>>, [...Depth, 0]>

type Builtin = string | number | bigint | boolean | symbol | Uint8Array | Date | AbortSignal
/** Callbacks for the client's own gRPC calls, whose arguments no application can make. */
type Internal = 'broke' | 'gather' | 'received'
type Callable = (...args: never) => unknown
type Class = abstract new (...args: never) => unknown
type Member<T, Key> = T extends unknown ? T[Key & keyof T] : never
type Keys<T> = T extends unknown ? keyof T : never
/** Up to three overloads. With one pattern the compiler would see only the last. */
type Signatures<T> = T extends {
  (...args: infer A): infer X
  (...args: infer B): infer Y
  (...args: infer C): infer Z
}
  ? [A, X] | [B, Y] | [C, Z]
  : never
type Arguments<T> = Member<Signatures<T>, '0'>
type Result<T> = Member<Signatures<T>, '1'>
type Below<Name extends string, Paths> = `${Name}${Paths & string}`

/** Applications get their objects from functions, so of a class only the instances count. */
type LostOfEach<Old, New, Depth extends 0[]> = Old extends Builtin
  ? Old extends New
    ? never
    : ' has another type'
  : Old extends Class
    ? Lost<Member<Old, 'prototype'>, Member<New, 'prototype'>, Depth>
    : Old extends Callable
      ?
          | LostArguments<Arguments<Old>, Arguments<New>, Depth>
          | Below<'()', Lost<Result<Old>, Result<New>, Depth>>
      : Old extends readonly (infer Item)[]
        ? Below<'[]', Lost<Item, New extends Iterable<infer Now> ? Now : never, Depth>>
        : LostMembers<Old, New, Exclude<keyof Old & string, Internal>, Depth>

type LostArguments<Old, New, Depth extends 0[]> =
  | (Member<Old, 'length'> extends Member<New, 'length'>
      ? never
      : ' takes another number of arguments')
  | LostMembers<Old, New, Extract<Keys<Old>, `${number}`>, Depth>

type LostMembers<Old, New, Key extends string, Depth extends 0[]> =
  Key extends Keys<New>
    ? Below<`.${Key}`, Lost<Member<Old, Key>, Member<New, Key>, Depth>>
    : `.${Key}`
