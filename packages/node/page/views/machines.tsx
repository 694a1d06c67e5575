/** The list of machines, and one with its lifecycle and why it waits. What wipes a disk is left to the command, which names the disks. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { Explanation, MachineDetail, MachineShown } from "@aether/core/internal/metal/machine/shapes";
import type { Phase } from "@aether/core/internal/metal/machine/transitions";
import { call } from "../data/api.ts";
import { isPast } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Callout, Card, Command, Empty, Facts, Heading, Loaded, Status, ThingLink, Time } from "../parts/basics.tsx";
import { Timeline } from "../parts/events.tsx";
import { Steps } from "../parts/steps.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { FindingsAbout } from "../parts/verdict.tsx";
import type { Hit } from "../text/search.ts";
import { toneOf, worstFirst, type Tone } from "../text/tones.ts";

/** The tones of the verdicts on a rule that stand out. */
const verdictTones: Readonly<Record<string, Tone>> = { chosen: "good", tied: "warn" };

/** The way into service. The other phases are shown after the last step that leads to them. */
const usualPhases: readonly Phase[] = [
  "discovered",
  "inspected",
  "commissioned",
  "install-pending",
  "installing",
  "installed",
  "active",
];

/** A machine is `held` while it waits for a person. */
const machineStatus = ({ held, phase }: MachineShown): string => (held && phase !== "failed" ? "held" : phase);

const PhaseStatus = ({ of }: { readonly of: MachineShown }) => (
  <Status of={of.held ? `${of.phase}, held` : of.phase} tone={toneOf(machineStatus(of))} />
);

export const view: View = { List: Machines, One: Machine, search };

async function search(): Promise<readonly Hit[]> {
  const { machines } = await call<{ readonly machines: readonly MachineShown[] }>(`${apiPaths.machines.list}?consistency=stale`);
  return machines.map(({ name, phase, node, address }) => ({
    kind: "Machine",
    name,
    to: { view: "machines", id: name },
    state: phase,
    detail: [node, address].filter(Boolean).join(", "),
  }));
}

function Machines() {
  const read = useWorld<{ readonly machines: readonly MachineShown[] }>(apiPaths.machines.list, ["machine", "agent"]);
  return (
    <>
      <Heading title="Machines">
        <Search label="Filter machines" />
      </Heading>
      <div class="card">
        <Loaded read={read}>
          {({ machines }) => (
            <Table
              label="Machines, the worst first"
              rows={worstFirst(
                matching(machines, (one) => [
                  one.name,
                  one.phase,
                  machineStatus(one),
                  one.node,
                  one.class,
                  one.pool,
                  one.address,
                ]),
                machineStatus,
              )}
              keyOf={({ name }) => name}
              empty={
                machines.length === 0 ? (
                  <Empty command="aether machine --help">
                    No machine has booted Aether's image or was adopted. To learn how:
                  </Empty>
                ) : null
              }
              columns={{
                Machine: ({ name }) => <ThingLink thing={`machine/${name}`} />,
                Phase: (one) => <PhaseStatus of={one} />,
                Node: ({ node }) => node,
                Class: (one) => one.class,
                Address: ({ address }) => address,
                Since: ({ since }) => <Time at={since} />,
                "Waits for": ({ waits }) => waits?.for,
              }}
            />
          )}
        </Loaded>
      </div>
    </>
  );
}

function Machine({ id }: { readonly id: string }) {
  const read = useWorld<MachineDetail>(apiPaths.machines.get(id), ["machine", "agent"]);
  const thing = `machine/${read.value?.name ?? id}`;
  return (
    <>
      <Heading title={id} status={read.value && <PhaseStatus of={read.value} />} />
      <FindingsAbout things={[thing]} />
      <Loaded read={read}>{(machine) => <Lifecycle machine={machine} />}</Loaded>
      <div class="columns">
        <Timeline things={[thing, thing.replace("machine/", "alert/*:")]} />
        {read.value?.inventory && <Rules name={id} />}
      </div>
    </>
  );
}

function Lifecycle({ machine }: { readonly machine: MachineDetail }) {
  const { phase, waits, held, failure, progress, node, identity, request } = machine;
  const reached = usualPhases.indexOf(failure?.from ?? phase);
  const passed = reached < 0 ? usualPhases : usualPhases.slice(0, reached);
  const steps = usualPhases.includes(phase) ? usualPhases : [...passed, phase];
  return (
    <>
      {failure !== null && <Callout tone="bad" text={`It failed while ${failure.from}: ${failure.evidence}`} />}
      {waits !== null && (
        <Callout
          tone={held ? "warn" : "busy"}
          text={[`It waits for ${waits.for}`, waits.until !== null && [". Deadline: ", <Time at={waits.until} />]]}
        >
          {!isPast() && waits.next !== "" && <Command text={waits.next} />}
        </Callout>
      )}
      <div class="card">
        <Facts
          of={{
            Node: node !== null && (phase === "active" || phase === "draining" ? <ThingLink thing={`node/${node}`} /> : node),
            Class: machine.class,
            Pool: machine.pool,
            Address: machine.address,
            Power: machine.power,
            Link: machine.link,
            Health: machine.health,
            System: machine.rollout,
            Disks: machine.disks,
            Request: request && `${request.purpose} by ${request.by}`,
            Installer:
              progress && `${progress.step}, attempt ${progress.attempt}${progress.error === null ? "" : `: ${progress.error}`}`,
            Identity: Object.values(identity).flat().filter(Boolean).join(" · "),
          }}
        />
        <Steps titles={steps.map((step) => step.replace("-", " "))} current={steps.indexOf(phase)} />
      </div>
    </>
  );
}

function Rules({ name }: { readonly name: string }) {
  const read = useWorld<Explanation>(apiPaths.machines.explain(name), ["machine"]);
  return (
    <Card title="Rules and disks">
      <Loaded read={read}>
        {({ rules, disks }) => (
          <>
            <Table
              label="Rules"
              rows={rules}
              empty={<Empty>No rule is declared.</Empty>}
              columns={{
                Rule: (rule) => rule.name,
                Verdict: ({ verdict }) => <Status of={verdict} tone={verdictTones[verdict] ?? "idle"} />,
                "Not met": ({ checks }) =>
                  checks
                    .filter(({ met }) => !met)
                    .map(({ trait, wanted, found }) => `${trait}: wants ${wanted}, has ${found}`)
                    .join("; "),
              }}
            />
            {disks.map(({ text, against }) => (
              <p class="more">{`${text}: ${against.join("; ") || "can be the root disk"}`}</p>
            ))}
          </>
        )}
      </Loaded>
    </Card>
  );
}
