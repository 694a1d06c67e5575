/** Changes one object, at `#/edit/KIND%2FNAME`. For an application that is a new release. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { ObjectFile } from "@aether/core/internal/sources/file/routes";
import { useRead } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Callout, Heading, Loaded, ThingLink } from "../parts/basics.tsx";
import { OwnerNote, useOwner } from "../parts/edit/owner.tsx";
import { ApplicationTools, ServiceTools, WorkloadTools } from "../parts/edit/tools.tsx";
import { Workbench } from "../parts/edit/workbench.tsx";
import { sentenceCase } from "../text/words.ts";

function Edit({ id }: { readonly id: string }) {
  const [kind = "", name = ""] = id.split("/");
  const nouns = kind === "application" ? ["app-service", "deployment"] : [kind];
  const read = useRead<ObjectFile>(`${apiPaths.files.ofObject(kind, name)}?consistency=stale`, { nouns });
  const owned = useOwner(id);
  return (
    <>
      <Heading title={`Edit ${name}`}>
        <ThingLink thing={id}>Back to {name}</ThingLink>
      </Heading>
      {owned !== null && <OwnerNote of={owned} />}
      <Loaded read={read}>
        {({ faults, ...file }) => (
          <>
            {faults.map((fault) => (
              <Callout tone="warn" text={`${sentenceCase(fault)}.`} />
            ))}
            <Workbench key="draft" id={id} isNew={false} file={file} />
          </>
        )}
      </Loaded>
    </>
  );
}

export const view: View = {
  One: Edit,
  actionsOn({ kind, detail = "", application }) {
    if (kind === "Workload")
      return [...(application === undefined ? ["Edit", "Scale", "Remove"] : []), ...(detail.startsWith("vm") ? ["Migrate"] : [])];
    if (kind === "Application") return ["New release", "Edit", "Remove"];
    return kind === "Service" ? ["Scale", "Go back"] : [];
  },
  slots: { "workload.tools": WorkloadTools, "application.tools": ApplicationTools, "service.tools": ServiceTools },
};
