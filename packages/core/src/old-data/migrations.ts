/**
 * The steps that bring the rows and backups of every release to today's form, oldest first (docs/internals/cluster.md). Each writes
 * an old meaning down as an ordinary setting. Add new steps at the end.
 */
import type { Migration } from "../kernel/migration.ts";
import { writeDownProxies } from "./fallback-proxies.ts";
import { stopForgeLogs } from "./forge-logs.ts";
import { writeDownPruning } from "./source-pruning.ts";

export const migrations: readonly Migration[] = [writeDownPruning, stopForgeLogs, writeDownProxies];
