/** The noun `pinned-image` (docs/internals/workloads.md, "Pinned images"). */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing } from "../../kernel/command.ts";
import type { Condition, Finding } from "../../kernel/condition.ts";
import { defineNoun } from "../../kernel/noun.ts";
import type { NounView } from "../../kernel/view.ts";
import { RecordPinnedImage } from "./commands.ts";
import { pinnedImageEvents, PinnedImageForgotten, PinnedImageRecorded } from "./events.ts";
import { evolvePinnedImage, pinnedImages, type PinnedImageRow } from "./state.ts";
import { keptImagesInView } from "./view-key.ts";

/** Every agent's view lists the kept images, and a view has a limit. */
const keptMax = 5_000;

const record = RecordPinnedImage.decidedBy((world, { id, reference, kept: isWanted, droppedFor }) => {
  const before = world.get(pinnedImages, id)?.row;
  const kept = isWanted && (before?.kept === true || world.countBy(pinnedImages, "is", "kept") < keptMax);
  if (!kept && droppedFor === null) return before === undefined ? nothing : { events: [PinnedImageForgotten.of(id, {})] };
  const row = { reference, kept, droppedFor };
  return isSameJson(before ?? null, row) ? nothing : { events: [PinnedImageRecorded.of(id, row)] };
});

const view: NounView<PinnedImageRow, { readonly digest: string }> = {
  key: keptImagesInView,
  to: "all",
  render({ reference, kept }) {
    if (!kept) return undefined;
    return { digest: reference.slice(reference.indexOf("@") + 1) };
  },
};

const dropped: Condition<PinnedImageRow> = {
  name: "image-dropped",
  about: "a registry no longer has an image that a workload, a release or its rollback needs",
  severity: "warning",
  forMs: 0,
  check({ reference, droppedFor }): Finding | null {
    if (droppedFor === null) return null;
    const { kind, name } = droppedFor;
    const subject = kind === "rollback" ? `a rollback of ${name}` : name;
    return {
      summary: `${subject} can start only on nodes that have its image: the registry has dropped ${reference}`,
      next: {
        when: "push that image again, or name one whose tag never moves, and then",
        command: kind === "workload" ? "aether run FILE" : "aether deploy FILE",
      },
      needsPerson: true,
    };
  },
};

export const pinnedImage = defineNoun({
  ...pinnedImages,
  events: pinnedImageEvents,
  commands: [record],
  evolve: evolvePinnedImage,
  view,
  conditions: [dropped],
});
