/**
 * A workload's spec as it is stored and sent over the API: defaults filled in, sizes in bytes, images by digest. What people write is the
 * workload file (docs/reference/workload-toml.md). In this file a machine is a virtual machine.
 *
 * A field that stands for a key of that file is declared with its key, in the folder keys/: search there for the field's name. This file
 * puts those fields together, and adds the ones that no key stands for.
 */
import * as Schema from "effect/Schema";
import { listOf, matching } from "../../kernel/fields.ts";
import { optional, storedFields } from "./keys/declaration.ts";
import { inOrder, storedOrder } from "./keys/released-order.ts";
import { MountOptions, Name, VolumeDriver, VolumeLocation } from "./keys/stored-values.ts";
import { rootKeys, sections } from "./keys/table.ts";

export { Replication } from "./keys/data.ts";
export { Bytes, Digest, Ipv4, MountOptions, Name, VolumeDriver, VolumeLocation } from "./keys/stored-values.ts";

/** The largest size of a spec, as JSON. */
export const specBytesMax = 96 * 1024;

/** A `Storage`. */
export const VolumeStorage = Schema.Struct({
  driver: VolumeDriver,
  location: optional(VolumeLocation),
  options: optional(MountOptions),
});

export const Resources = Schema.Struct({ ...storedFields(rootKeys, "template.resources.") });

const Machine = Schema.Struct(
  inOrder(storedOrder.vm, { ...storedFields(rootKeys, "template.vm."), ...storedFields(sections.cloud_init.keys) }),
);

const Container = Schema.Struct(inOrder(storedOrder.container, { ...storedFields(rootKeys, "template.container.") }));

/** A peer group's name is the longest. */
const BoundName = matching(/^[a-z0-9][a-z0-9/.-]{0,80}$/, "a name or a full name");
const NameBinding = Schema.Struct({ key: Schema.Literals(["uses", "from", "peer_group"]), written: BoundName, id: BoundName });

/** What a node needs to run one instance. When it changes, the instances are replaced. */
export const Template = Schema.Struct(
  inOrder(storedOrder.template, {
    ...storedFields(rootKeys, "template."),
    resources: Resources,
    vm: optional(Machine),
    /** Absent if all keys of a container have their defaults. */
    container: optional(Container),
    /** Its commands, and the texts that may hold secrets, refer to the instance: see references.ts. */
    references: optional(Schema.Literal(true)),
    /** Its commands and backup hooks may hold `${secrets:…}`, and are stored as its variables are: `$${` is a plain `${`. Feature level 9. */
    commandSecrets: optional(Schema.Literal(true)),
    /** Set by the cluster: its file has chosen what stands in clear, so nothing is sealed (sealed-values.ts). Feature level 9. */
    hasOwnLiterals: optional(Schema.Literal(true)),
    /** Set by the cluster: the release that last brought other values of a project (application/project-values.ts). Feature level 9. */
    valuesOfRelease: optional(Schema.Int),
    /** Set by the cluster: the route that HTTP checks imitate (release/check-route.ts). */
    checkRoute: optional(
      Schema.Struct({
        host: matching(/^[a-z0-9.-]{1,253}$/, "a DNS name"),
        isTls: Schema.Boolean,
        port: optional(matching(/^[\w-]{1,64}$/, "the name of a port")),
      }),
    ),
    /** Set by the cluster: the names that the file wrote, where this template has other ids in their place (bindings.ts). */
    bindings: optional(listOf(NameBinding, 128)),
  }),
);
export type Template = typeof Template.Type;

/** Empty lists allow all. A failure domain is the label `failure-domain`. */
export const Constraints = Schema.Struct({
  ...storedFields(rootKeys, "constraints."),
  ...storedFields(sections.constraints.keys),
});
export type Constraints = typeof Constraints.Type;

export const WorkloadSpec = Schema.Struct(
  inOrder(storedOrder.spec, {
    ...storedFields(rootKeys),
    constraints: Constraints,
    /** `by` is "node" or a label's key. Instances go where fewest of them are; `strict`: never two to one value. */
    spread: optional(Schema.Struct({ ...storedFields(rootKeys, "spread.") })),
    template: Template,
    /** A daemon's file states `max_unavailable = 1`, so host rollouts keep to it, as to any higher number. */
    limitsRollouts: optional(Schema.Literal(true)),
    /** Set by the cluster: the service of an application that it is a release of. */
    service: optional(Name),
    /** Set by the cluster: the application that it is a job of. */
    application: optional(Name),
    /** Of an application's job: the services whose new releases wait for a run of it. */
    before: optional(listOf(Name, 32)),
    /** Set by the cluster: a job's name within its application, if that is not its id. */
    shortName: optional(Name),
    /** Of an image in a registry: see image-tag.ts. */
    imageTag: optional(matching(/^\w[\w.-]{0,127}$/, "the tag of an image")),
  }),
);
export type WorkloadSpec = typeof WorkloadSpec.Type;
