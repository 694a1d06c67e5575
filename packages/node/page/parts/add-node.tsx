/** Makes a join token, and shows the line to run on the new host. As in the command, the secret is drawn here, and only its hash is sent. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { JoinParameters, TokenAnswer } from "@aether/core/internal/cluster/agent-token/routes";
import { call } from "../data/api.ts";
import { shown } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import { hexOf, randomHex } from "../text/bytes.ts";
import { aether } from "../text/command.ts";
import { withQuery } from "../text/place.ts";
import { counted } from "../text/words.ts";
import { Action } from "./action.tsx";
import { Callout, Command, Status, Time } from "./basics.tsx";
import { Field, Select, type Answers } from "./form.tsx";

const lifetimes = { "1h": ["an hour", 1], "24h": ["a day", 24], "7d": ["a week", 168] } as const;

const labelsOf = ({ labels = "" }: Answers): readonly string[] => labels.match(/\S+/g) ?? [];

async function makeToken(answers: Answers) {
  const { name, pool, class: nodeClass, uses, ttl } = answers;
  const { clusterId, pin, addresses } = await call<JoinParameters>(apiPaths.agentTokens.joinParameters);
  const secret = randomHex(16);
  const body = {
    hash: hexOf(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(secret)))),
    uses: Number(uses),
    ttlMs: lifetimes[ttl as keyof typeof lifetimes][1] * 3_600_000,
    labels: Object.fromEntries(labelsOf(answers).map((pair) => pair.split(/=(.*)/, 2) as [string, string])),
    ...(name && { name }),
    ...(pool && { pool }),
    ...(nodeClass && { class: nodeClass }),
  };
  const { answer } = await call<{ readonly answer: { readonly id: string } }>(apiPaths.agentTokens.create, {
    method: "POST",
    body,
  });
  return <Joining id={answer.id} addresses={addresses} token={`aether1.${clusterId}.${pin}.${secret}`} />;
}

export const AddNode = () => (
  <Action
    label="Add a node"
    question="Add a node"
    kind="primary"
    command={(answers) => {
      const { name, pool, class: kind } = answers;
      const labels = labelsOf(answers);
      const uses = answers["uses"] !== "1" && answers["uses"];
      const ttl = answers["ttl"] !== "1h" && answers["ttl"];
      return aether`agent token create --name ${name} --pool ${pool} --class ${kind} --label ${labels} --uses ${uses} --ttl ${ttl}`;
    }}
    path={apiPaths.agentTokens.create}
    run={makeToken}
    done="The token is made."
  >
    {() => (
      <>
        <p>This makes a token, and gives the line to run on a host that has Aether installed.</p>
        <Field label="Name" name="name" placeholder="the host's own" />
        <div class="field-pair">
          <Field
            label="Pool"
            name="pool"
            placeholder="default"
            suggestions={[...new Set(shown().nodes.map((node) => node[1]))].filter(Boolean)}
          />
          <Field label="Class" name="class" placeholder="default" />
        </div>
        <Field label="Labels" name="labels" placeholder="zone=a rack=r7" pattern="\s*([^\s=]+=\S*(\s+|$))*" maxLength={2_000} />
        <div class="field-pair">
          <Field label="Number of hosts" name="uses" type="number" value={1} min={1} required />
          <Select label="Valid for" name="ttl" options={Object.entries(lifetimes).map(([key, [text]]) => [key, text])} />
        </div>
      </>
    )}
  </Action>
);

function Joining({
  id,
  addresses,
  token,
}: {
  readonly id: string;
  readonly addresses: readonly string[];
  readonly token: string;
}) {
  const path = withQuery(apiPaths.agentTokens.list, { prefix: id });
  const row = useWorld<{ readonly tokens: readonly TokenAnswer[] }>(path, ["agent-token"]).value?.tokens[0];
  return (
    <>
      <p>Run this on the host. The token is shown only now, and anybody who has it can add a node.</p>
      <Command text={aether`agent join ${addresses.join(",")} --token ${token}`} />
      {addresses.every((address) => /^(127\.|localhost:|\[::1\])/.test(address)) && (
        <Callout tone="warn" text="The members listen on loopback only, so only their computer can join." />
      )}
      <p role="status">
        {row === undefined || row.used === 0 ? (
          <Status of="" tone="busy" children="No host has joined yet." />
        ) : (
          <Status of="" tone="good" children={`${counted(row.used, "host")} ${row.used === 1 ? "has" : "have"} joined.`} />
        )}
      </p>
      {row?.state === "valid" && (
        <p class="quiet">
          The token ends <Time at={row.expires} />.
        </p>
      )}
    </>
  );
}
