// JavaScript Promise Integration, which lets WebAssembly wait for a promise.
declare namespace WebAssembly {
  const Suspending: new (work: (...args: never[]) => unknown) => ImportValue;
  function promising<Args extends unknown[], Result>(entry: (...args: Args) => Result): (...args: Args) => Promise<Result>;
}

// site.ts inlines these files as text.
declare module "*?text" {
  const text: string;
  export default text;
}

declare module "process/browser.js" {
  const shim: { nextTick: unknown };
  export default shim;
}

declare module "node-inspect-extracted" {
  export { format, inspect } from "node:util";
}
