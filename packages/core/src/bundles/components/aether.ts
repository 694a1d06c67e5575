/** The component `aether`: Aether's own commands, and the node that the host becomes. Its settings are also its section of a spec. */
import { clusterName } from "../../kernel/grammar.ts";
import { choice, optional, record, refine, text, type TypeOf } from "../format/shape.ts";

/** Its one file, which is the bundle's launcher. */
export const releaseFile = "aether.tar.gz";
export const clusterNameDefault = "aether";

export const aetherSection = refine(
  record({
    /** management: starts a cluster of one. agent: joins one, if it is given a token. */
    mode: choice("management", "agent"),
    cluster_name: optional(text(clusterName.pattern, clusterName.expected)),
  }),
  (section, fault) => {
    if (section.mode === "agent" && section.cluster_name !== undefined)
      fault(["cluster_name"], "is only for mode: management", "an agent's token says which cluster it joins");
    return section;
  },
);

export type AetherSettings = TypeOf<typeof aetherSection>;
