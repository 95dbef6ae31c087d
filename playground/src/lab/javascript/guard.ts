// Keeps a missing part of Node.js from changing a verdict: using one ends the request instead.

import { postRefusal } from "../pipes";

/** Properties that promises, JSON and module loaders look for on any object. */
const PROBED = new Set(["then", "toJSON", "__esModule"]);

export function refuse(feature: string): never {
  postRefusal(`uses ${feature}`);
  throw new Error(`${feature} is not available in the browser`);
}

/** A function that refuses when it is called. */
export const missing = (feature: string) => (): never => refuse(feature);

export function guarded<T extends object>(name: string, target: T): T {
  return new Proxy(target, {
    get: (_, key, receiver) => (typeof key === "symbol" || key in target || PROBED.has(key) ? Reflect.get(target, key, receiver) : refuse(`${name}.${key}`)),
  });
}
