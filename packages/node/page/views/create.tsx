/** A new application, container, process or virtual machine. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { TenantShown } from "@aether/core/internal/workloads/tenant/routes";
import { href, setFilter } from "../data/navigation.ts";
import { may, state } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Choice, Heading } from "../parts/basics.tsx";
import { PlanLink } from "../parts/edit/tools.tsx";
import { Workbench } from "../parts/edit/workbench.tsx";

const kinds = [
  {
    kind: "application",
    title: "Application",
    about: "A service with a public address, and releases that can be rolled back. If you have a blueprint, open its folder.",
    text: 'name = ""\n\n[[services]]\n\n[[services.routes]]\npath = "/"\n',
  },
  {
    kind: "container",
    title: "Container",
    about: "An image from a registry, or from a file.",
    text: 'name = ""\nkind = "container"\n',
  },
  {
    kind: "process",
    title: "Process",
    about: "A program or a command that runs on a node itself.",
    text: 'name = ""\nkind = "process"\n',
  },
  {
    kind: "vm",
    title: "Virtual machine",
    about: "A guest that boots from a disk image, or is installed from a CD.",
    text: 'name = ""\nkind = "vm"\nmemory = "1GiB"\ndisplay = true\n\n[[volumes]]\nname = "root"\npath = "/"\nsize = "10GiB"\n',
  },
];

function Create() {
  const { kind, title, about, text } = kinds.find((each) => each.kind === state.place.query["kind"]) ?? kinds[0]!;
  // After a first release that has failed, the form begins with the draft of that.
  const again = state.place.query["again"];
  const id = again === undefined ? kind : `again application/${again}`;
  const choose = (chosen: string): void => setFilter("kind", kinds.find((each) => each.title === chosen)!.kind);
  return (
    <>
      <Heading title={again === undefined ? "Create" : `Deploy ${again} again`}>
        {again === undefined && (
          <Choice label="What to create" options={kinds.map((each) => each.title)} value={title} onChoose={choose} />
        )}
      </Heading>
      <p class="quiet about">
        {about} {state.session!.tenant !== null && <Policy tenant={state.session!.tenant} />}
      </p>
      <Workbench key={id} id={id} isNew file={{ text }} />
    </>
  );
}

const nouns = { container: "images", process: "programs", vm: "virtual machines" };

function Policy({ tenant }: { readonly tenant: string }) {
  const policy = useWorld<TenantShown>(apiPaths.tenants.get(tenant), ["tenant"]).value?.policy;
  return policy === undefined ? null : (
    <>
      The tenant <a href={href({ view: "tenants" })}>{tenant}</a> may run{" "}
      {policy.kinds.map((kind) => nouns[kind]).join(", ") || "nothing"}. Its public host names:{" "}
      {policy.hosts?.join(", ") || "none"}.
    </>
  );
}

const linkTo = (kind: string) => () => <PlanLink to={{ view: "create", query: { kind } }}>Create</PlanLink>;

export const view: View = {
  List: Create,
  search: () =>
    (may(apiPaths.files.plan, "POST") ? kinds : []).map(({ kind, title }) => ({
      kind: "Action",
      name: `Create a${kind === "application" ? "n" : ""} ${title.toLowerCase()}`,
      detail: kind === "vm" ? "new VM" : "new, deploy, run",
      to: { view: "create", query: { kind } },
    })),
  slots: {
    "overview.tools": linkTo("application"),
    "applications.tools": linkTo("application"),
    "workloads.tools": linkTo("container"),
  },
};
