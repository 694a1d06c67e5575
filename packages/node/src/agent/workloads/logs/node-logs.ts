/** A node's logs as its agent sees them: their limits, and the answers to searches. The code of both is loaded when it is first needed. */
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { logRetentionOf, type LogRetention } from "@aether/core/internal/config/log-settings";
import type { LogSearchOrder } from "@aether/core/internal/workloads/exec/routes";
import type { LogSelector } from "@aether/core/internal/workloads/logs/search";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { placementsInView } from "@aether/core/internal/workloads/placement/view-key";
import { writeAtomicallySync } from "@aether/system/internal/durable-file";
import { textIn } from "@aether/system/internal/read-or-empty";
import type { Orders } from "../../ports.ts";
import { logBytesMax, rotationName } from "../runtime/log-format.ts";
import type { SearchClient } from "../streams/serve.ts";
import { isSelected, listKeptLogs, removedFolderName } from "./kept-logs.ts";

export class NodeLogs {
  readonly #dataDir: string;
  readonly #label: (id: string, assignment: Assignment) => void;
  #view: Orders["view"] | undefined;
  /** Undefined until a view is settled: the defaults could delete what the cluster wants kept. */
  #retention: LogRetention | undefined;

  constructor(dataDir: string, label: (id: string, assignment: Assignment) => void) {
    this.#dataDir = dataDir;
    this.#label = label;
  }

  obey({ view, settled }: Orders): void {
    if (!settled || view === this.#view) return;
    this.#view = view;
    // A task that an earlier agent has started is not saved again while it runs.
    for (const [id, placement] of placementsInView.entries(view)) if (placement.wanted !== "ended") this.#label(id, placement);
    const before = this.#retention;
    this.#retention = logRetentionOf(portPolicyInView.entries(view)[0]?.[1].logs ?? {});
    if (this.#retention.bytes !== before?.bytes) this.#publishSize(this.#retention);
  }

  async applyRetention(): Promise<void> {
    const retention = this.#retention;
    if (retention === undefined) return;
    this.#publishSize(retention);
    if (retention.ageMs === null && !existsSync(join(this.#dataDir, removedFolderName))) return;
    await (await import("./retention.ts")).applyRetention(this.#dataDir, retention, Date.now());
  }

  async has(selector: LogSelector): Promise<boolean> {
    for (const log of await listKeptLogs(this.#dataDir)) if (await isSelected(selector, log)) return true;
    return false;
  }

  async *search(order: LogSearchOrder, client: SearchClient): AsyncGenerator<Buffer> {
    yield* (await import("./search.ts")).searchLogs(this.#dataDir, order, client);
  }

  /** The shims read this file. A log has two files, each of half its size. */
  #publishSize({ bytes }: LogRetention): void {
    const folder = join(this.#dataDir, "tasks");
    const text = `${Math.floor(bytes / 2)}\n`;
    if ((textIn(join(folder, rotationName)) || `${logBytesMax}\n`) === text) return;
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      writeAtomicallySync(join(folder, rotationName), text);
    } catch {
      // On a full disk, `applyRetention` tries again.
    }
  }
}
