/** The product's code that the scenarios run. A release's fixture is a bundle of this file in that release's checkout. */
export { registry } from "@aether/core/internal/registry";
export { emptyState } from "@aether/store/internal/events/applied-state";
export { encodeEntry } from "@aether/store/internal/events/entry-codec";
