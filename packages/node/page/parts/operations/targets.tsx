/** The nodes of an operation, and the logs of one that has failed. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { OperationAnswer, TargetAnswer, TargetSummary } from "@aether/core/internal/maintenance/operation/routes";
import { useState } from "preact/hooks";
import { useWorld } from "../../data/use-read.ts";
import { aether } from "../../text/command.ts";
import { targetTones } from "../../text/operations.ts";
import { worstFirst } from "../../text/tones.ts";
import { counted } from "../../text/words.ts";
import { Bar, Card, Command, Empty, Loaded, Status, Time } from "../basics.tsx";
import { NodeLink } from "../instances.tsx";
import { Table } from "../table.tsx";

/** A state that `worstFirst` knows, for each tone. */
const ranks = { bad: "failed", warn: "warning", busy: "starting", idle: "", good: "ok" };

const isUnderWay = ({ state }: TargetSummary): boolean => state === "active" || state === "preparing";
const hasFailed = ({ state, why }: TargetSummary): boolean => why !== "" && state !== "skipped";

/** `linked`: the node that the address names. */
export function Targets({ operation, linked }: { readonly operation: OperationAnswer; readonly linked: string | undefined }) {
  const { id, targets, total, waves } = operation;
  const [picked, pick] = useState(linked);
  const failures = targets.filter(hasFailed);
  const chosen = (failures.find(({ node }) => node === picked) ?? failures[0])?.node;
  return (
    <>
      <Card title="Nodes">
        <Table
          label="Nodes, the worst first"
          rows={worstFirst(targets, ({ state }) => ranks[targetTones[state]])}
          keyOf={({ node }) => node}
          empty={<Empty>No node is under way.</Empty>}
          columns={{
            Node: ({ node }) => <NodeLink name={node} />,
            State: (target) =>
              isUnderWay(target) && target.why !== "" ? (
                <Status of="going back" tone="warn" />
              ) : (
                <Status of={target.state} tone={targetTones[target.state]} />
              ),
            Step: (target) => (isUnderWay(target) || hasFailed(target)) && target.step?.replaceAll("-", " "),
            Progress: ({ progress, state }) =>
              (state === "active" || state === "preparing") &&
              (progress?.total ?? 0) > 0 && (
                <span class="status">
                  <Bar part={progress!.done / progress!.total} /> {Math.floor((100 * progress!.done) / progress!.total)}%
                </span>
              ),
            Wave: ({ wave }) => waves.length > 1 && wave,
            Since: ({ since }) => <Time at={since} />,
            Deadline: (target) => isUnderWay(target) && target.until !== null && <Time at={target.until} />,
            Status: ({ why, status }) => [why, status].filter(Boolean).join("; "),
            Logs: (target) =>
              failures.length > 1 &&
              hasFailed(target) && (
                <button aria-pressed={target.node === chosen} onClick={() => pick(target.node)}>
                  Logs<span class="unseen"> of {target.node}</span>
                </button>
              ),
          }}
        />
        {total > targets.length && (
          <p class="more">
            And {counted(total - targets.length, "more node")}: <Command text={aether`operation show ${id} -o wide`} />
          </p>
        )}
      </Card>
      {chosen !== undefined && <Evidence id={id} node={chosen} isAsked={picked !== undefined} />}
    </>
  );
}

function Evidence({ id, node, isAsked }: { readonly id: string; readonly node: string; readonly isAsked: boolean }) {
  const read = useWorld<TargetAnswer>(apiPaths.operations.target(id, node), ["operation-target"]);
  return !isAsked && !read.value?.evidence.length ? null : (
    <Card title={`Logs of ${node}`}>
      <Loaded read={read}>
        {({ evidence }) =>
          evidence.length === 0 ? (
            <Empty>It has sent no logs.</Empty>
          ) : (
            evidence.map(({ title, text }) => (
              <pre class="plan" tabIndex={0} role="group" aria-label={title}>
                <b>{title}</b>
                {`\n${text}`}
              </pre>
            ))
          )
        }
      </Loaded>
    </Card>
  );
}
