/**
 * Makes `instanceof` accept the same class of another copy of this package. A program that both
 * imports and requires the package has two copies.
 */
export function brand(target: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`bailiwick.${name}`);
  Object.defineProperty(target.prototype, mark, { value: true });

  Object.defineProperty(target, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      // A subclass inherits this method, and must not accept all instances of its parent.
      if (this !== target) return Function.prototype[Symbol.hasInstance].call(this, value);
      return mark in Object(value);
    },
  });
}
