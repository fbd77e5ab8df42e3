import type { Json } from '../../../src/base/core/json.ts';

type Parts<T> = unknown extends T
  ? T
  : Json extends T
    ? T
    : T extends string | number | boolean | Date | AbortSignal
      ? T
      : T extends (...given: infer Given) => infer Result
        ? (...given: Given) => Result extends Promise<infer Value> ? Promise<Parts<Value>> : Parts<Result>
        : { readonly [Key in keyof T]?: Parts<T[Key]> };

/** A fake with only the members that a test uses. The compiler checks the members that are there. */
export const partly = <T>(parts: NoInfer<Parts<T>>): T => parts as T;
