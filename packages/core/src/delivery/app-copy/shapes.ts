/** What the API says of copies with data. Services and volumes have their names within the copy. */
import * as Schema from "effect/Schema";
import { Count, named } from "../../kernel/route-shapes.ts";
import { JobShown } from "../../storage/backup/shapes.ts";
import { CopySource, Phase } from "./events.ts";

const Text = Schema.String;
const Texts = Schema.Array(Text);

export const AppCopyPlan = Schema.Struct({
  source: CopySource,
  /** Only in a dry run: an earlier copy has the name, and must be expired first. */
  replaces: Schema.Boolean,
  services: Schema.Array(Schema.Struct({ name: Text, instances: Count })),
  /** `from` is null for a volume that starts empty. `usedBytes` is null if it is not known. */
  volumes: Schema.Array(
    Schema.Struct({
      name: Text,
      from: Schema.NullOr(Text),
      fromName: Schema.optionalKey(Text),
      sizeBytes: Count,
      usedBytes: Schema.NullOr(Count),
    }),
  ),
  /** What the copy reserves. */
  room: Schema.Struct({ cpuMillis: Count, memoryBytes: Count, diskBytes: Count }),
  /** What the original has and the copy lacks, in words. */
  leftOut: Texts,
  /** What the network keeps the copy from: all other applications and the outside, only the applications, or nothing. */
  closedTo: Schema.Literals(["everything", "applications", "nothing"]),
  /** The original's secrets of which it gets its own, and those of an outside store or a node, which it shares. */
  secrets: Schema.Struct({ copied: Texts, shared: Texts }),
  /** The services that run while the data is masked. Null without a mask. */
  maskedWith: Schema.NullOr(Texts),
  expiresAt: Count,
  warnings: Texts,
});
export type AppCopyPlan = typeof AppCopyPlan.Type;

export const AppCopyShown = named(
  "ApplicationCopy",
  Schema.Struct({
    name: Text,
    original: Text,
    source: CopySource,
    /** `ready`: it has its data, which is masked if that was asked for, and its services may run. */
    phase: Phase,
    fault: Schema.NullOr(Text),
    /** The jobs that take the snapshot, and then those that fill the volumes. */
    jobs: Schema.Array(JobShown),
    /** The full name of the job that masks the data. */
    maskJob: Schema.NullOr(Text),
    /** The services whose start is under way. */
    starting: Texts,
    /** Those that should run by now, and lack a ready instance. */
    unready: Texts,
  }),
);
export type AppCopyShown = typeof AppCopyShown.Type;
