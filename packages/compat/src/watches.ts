/** Up to 0.7.0 each controller listed the nouns that wake it. Today it may read any, so a caller that goes by the list gets them all. */
import { registry } from "@aether/core/internal/registry";
import type { Conditions } from "@aether/core/internal/monitoring/alert-rule/rules";
import type { Controller } from "@aether/core/internal/kernel/controller";

type Watching<T> = T extends (...parameters: infer P) => infer R
  ? (...parameters: P) => Watching<R>
  : T extends readonly unknown[]
    ? { [At in keyof T]: Watching<T[At]> }
    : T & { readonly watches: NonNullable<T["watches" & keyof T]> };

export const watchedNouns = (_conditions?: Conditions): readonly string[] => registry.nouns.map(({ name }) => name);

/** Takes a controller, a list of them, or a function that makes either. */
export function withWatches<T extends object>(released: T): Watching<T> {
  if (typeof released === "function")
    return ((...parameters: unknown[]) => withWatches(Reflect.apply(released, undefined, parameters))) as Watching<T>;
  if (Array.isArray(released)) return released.map(withWatches) as Watching<T>;
  return { watches: watchedNouns(), ...released } as Watching<T>;
}

export function withWatchingController<T extends { readonly controller?: Controller }>(noun: T) {
  const adapted = noun.controller === undefined ? noun : { ...noun, controller: withWatches(noun.controller) };
  return adapted as T & { readonly controller?: Watching<Controller> };
}
