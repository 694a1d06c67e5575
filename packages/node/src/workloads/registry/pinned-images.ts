/** The leader tells nodes which images to keep, and asks registries daily whether they still have the digests that specs name. */
import { services } from "@aether/core/internal/delivery/application/state";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import type { Command } from "@aether/core/internal/kernel/command";
import { subjectsOf, type Wakeup } from "@aether/core/internal/kernel/controller";
import type { Table } from "@aether/core/internal/kernel/world";
import { RecordPinnedImage } from "@aether/core/internal/workloads/pinned-image/commands";
import { pinnedImages } from "@aether/core/internal/workloads/pinned-image/state";
import { imagesOfService, imagesOfWorkload, type ImageUse } from "@aether/core/internal/workloads/pinned-image/uses";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import type { ControllerContext, NodeController, Reconciler } from "../../cluster/runner/controller.ts";
import { tenantRefusal } from "./handlers.ts";

export interface PinnedImagePorts {
  /** Rejects if the registry does not tell. */
  readonly hasImage: (reference: string, tenant: string | undefined) => Promise<boolean>;
  /** Monotonic milliseconds. */
  readonly now: () => number;
}

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

export const pinnedImageController = (ports: PinnedImagePorts): NodeController => ({
  name: "pinned-images",
  // Each pass asks for at most one image, so this is also the pause between two requests.
  gapMs: 1_000,
  start: (context) => new PinnedImages(ports, context),
});

interface Image {
  /** By the row that names it, such as "workload/web". */
  readonly uses: Map<string, readonly ImageUse[]>;
  askAt: number;
  /** Undefined until its registry has answered this leader. */
  isDropped?: boolean;
}

class PinnedImages implements Reconciler {
  readonly #ports: PinnedImagePorts;
  readonly #context: ControllerContext;
  readonly #images = new Map<string, Image>();
  /** The ids of the images that each row names. */
  readonly #named = new Map<string, readonly string[]>();
  /** The images whose rows may have to change. */
  readonly #dirty = new Set<string>();
  #isAsking = false;

  constructor(ports: PinnedImagePorts, context: ControllerContext) {
    this.#ports = ports;
    this.#context = context;
  }

  reconcile(wakeup: Wakeup): readonly Command[] {
    const { world } = this.#context;
    const idsOf = (table: Table<never>): readonly string[] => subjectsOf(world, wakeup, [table]).outdated;
    for (const name of idsOf(workloads)) {
      const row = world.get(workloads, name)?.row;
      this.#noteUses(`workload/${name}`, row === undefined ? [] : imagesOfWorkload(name, row));
    }
    for (const name of idsOf(services)) {
      const row = world.get(services, name)?.row;
      this.#noteUses(`service/${name}`, row === undefined ? [] : imagesOfService(name, row));
    }
    for (const id of idsOf(pinnedImages)) this.#dirty.add(id);
    this.#askNext();
    const commands = [...this.#dirty].flatMap((id) => this.#commandFor(id) ?? []);
    this.#dirty.clear();
    return commands;
  }

  #noteUses(owner: string, uses: readonly ImageUse[]): void {
    const before = this.#named.get(owner) ?? [];
    const byImage = Map.groupBy(uses, ({ id }) => id);
    for (const id of before) if (!byImage.has(id)) this.#images.get(id)?.uses.delete(owner);
    for (const [id, ofImage] of byImage) {
      // An image that is new was found a moment ago, when its tag was pinned.
      const image = this.#images.get(id) ?? { uses: new Map(), askAt: this.#ports.now() + hourMs };
      image.uses.set(owner, ofImage);
      this.#images.set(id, image);
    }
    if (byImage.size === 0) this.#named.delete(owner);
    else this.#named.set(owner, [...byImage.keys()]);
    for (const id of [...before, ...byImage.keys()]) {
      this.#dirty.add(id);
      if (this.#images.get(id)?.uses.size === 0) this.#images.delete(id);
    }
  }

  #commandFor(id: string): Command | undefined {
    const row = this.#context.world.get(pinnedImages, id)?.row;
    const image = this.#images.get(id);
    const uses = image === undefined ? [] : usesOf(image);
    const reference = uses[0]?.reference ?? row?.reference;
    if (reference === undefined) return undefined;
    const isDropped = image?.isDropped ?? row?.droppedFor != null;
    const droppedFor = isDropped ? (uses[0]?.user ?? null) : null;
    const wanted = { reference, kept: uses.some(({ isKept }) => isKept), droppedFor };
    const present = row ?? { reference, kept: false, droppedFor: null };
    return isSameJson(present, wanted) ? undefined : RecordPinnedImage.of(id, wanted);
  }

  #askNext(): void {
    if (this.#isAsking) return;
    let next: readonly [string, Image] | undefined;
    for (const entry of this.#images) if (next === undefined || entry[1].askAt < next[1].askAt) next = entry;
    if (next === undefined) return;
    const waitMs = next[1].askAt - this.#ports.now();
    if (waitMs > 0) this.#context.wakeIn(waitMs);
    else void this.#ask(...next);
  }

  async #ask(id: string, image: Image): Promise<void> {
    this.#isAsking = true;
    const [use] = usesOf(image);
    // An outage or a refused login says nothing about the image.
    const isThere = use && this.#mayAsk(use) ? await this.#ports.hasImage(use.reference, use.tenant).catch(() => null) : null;
    if (isThere !== null) image.isDropped = !isThere;
    // Somebody may push a dropped image again, and then waits for its alert to end.
    image.askAt = this.#ports.now() + (image.isDropped === true ? hourMs : dayMs);
    this.#isAsking = false;
    this.#dirty.add(id);
    this.#context.wake();
  }

  /** A tenant must not choose where a member connects, so its images are asked for only where its people could have a tag pinned. */
  #mayAsk({ reference, tenant }: ImageUse): boolean {
    if (tenant === undefined) return true;
    const host = reference.slice(0, reference.indexOf("/"));
    const person = { name: `leader@${tenant}`, role: "viewer" } as const;
    return URL.canParse(`https://${host}`) && tenantRefusal(this.#context.world, person, host) === null;
  }
}

/** In an order that every leader finds, with what runs now before what a rollback would run. */
function usesOf({ uses }: Image): readonly ImageUse[] {
  const all = [...uses.keys()].toSorted().flatMap((owner) => uses.get(owner) ?? []);
  return all.toSorted((a, b) => Number(a.user.kind === "rollback") - Number(b.user.kind === "rollback"));
}
