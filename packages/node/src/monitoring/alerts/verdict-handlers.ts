/** Handles the route that evaluates the cluster's health, from this member's rows and from which peers it hears. */
import { withChecklistNotes } from "@aether/core/internal/monitoring/health/checklist";
import { verdictRoutes } from "@aether/core/internal/monitoring/health/routes";
import { evaluateHealth, type MemberObservation } from "@aether/core/internal/monitoring/health/verdict";
import type { EventStore } from "@aether/store/internal/types";
import { handle, type Handler } from "../../cluster/server/handler.ts";

export const verdictHandlers: readonly Handler<{
  readonly store: EventStore;
  readonly observer: { now(): MemberObservation };
}>[] = [
  handle(verdictRoutes.routes.get, ({ store, observer }) =>
    withChecklistNotes(store.world, evaluateHealth(store.world, store.applied, observer.now())),
  ),
];
