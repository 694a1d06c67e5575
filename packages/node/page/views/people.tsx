/** Who may use the cluster, and who is signed in. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { SessionLine } from "@aether/core/internal/identity/dashboard-login/routes";
import type { LoginAnswer } from "@aether/core/internal/identity/login/routes";
import type { OperatorsAnswer } from "@aether/core/internal/identity/operator/routes";
import { call } from "../data/api.ts";
import { mayChange, shown, state } from "../data/state.ts";
import { useWorld } from "../data/use-read.ts";
import type { View } from "../data/views.ts";
import { Action, Field } from "../parts/action.tsx";
import { Card, Command, Heading, Loaded, Status, Time } from "../parts/basics.tsx";
import { rowTools } from "../parts/guards.tsx";
import { matching, Search, Table } from "../parts/table.tsx";
import { aether } from "../text/command.ts";
import type { Hit } from "../text/search.ts";
import { cut } from "../text/words.ts";
import { withRights } from "@aether/core/internal/kernel/access-rights";

type People = typeof OperatorsAnswer.Type;
type LoginList = { readonly logins: readonly LoginAnswer[] };

export const view: View = {
  List: () => (
    <>
      <Heading title="People">
        <Search label="Filter people" />
      </Heading>
      <AccessFiles />
      <Logins />
      <Sessions />
    </>
  ),
  search: [
    async () =>
      (await call<People>(`${apiPaths.operators.list}?consistency=stale`)).operators.map(({ name, role }) =>
        hitOf("Person", name, role),
      ),
    async () =>
      (await call<LoginList>(`${apiPaths.logins.list}?consistency=stale`)).logins.flatMap(({ name, account, until }) =>
        until > shown().now ? hitOf("Login", name, account) : [],
      ),
  ],
};

const hitOf = (kind: string, name: string, detail = ""): Hit => ({
  kind,
  name,
  detail,
  to: { view: "people", query: { q: name } },
});

const named = (name: string) => [name, name === state.session?.name && <span class="quiet"> (you)</span>];

function AccessFiles() {
  const read = useWorld<People>(apiPaths.operators.list, ["operator"]);
  return (
    <Card title="Access files">
      <Loaded read={read}>
        {({ operators }) => {
          const isValid = ({ revoked, until }: (typeof operators)[number]): boolean => revoked === null && until > shown().now;
          const found = matching(operators, ({ name, role, addedBy }) => [name, role, addedBy]);
          return (
            <Table
              label="People with an access file, the valid ones first"
              rows={[...found.filter(isValid), ...found.filter((one) => !isValid(one))]}
              keyOf={({ name }) => name}
              columns={{
                Person: ({ name }) => named(name),
                State: (one) =>
                  isValid(one) ? <Status of="valid" tone="good" /> : <Status of={one.revoked ? "revoked" : "expired"} />,
                Role: (one) => (one.admin ? "admin" : withRights(one.role, one)),
                Ends: (one) => (one.renews && isValid(one) ? "renews itself" : <Time at={one.revoked?.at ?? one.until} />),
                "Added by": ({ addedBy }) => addedBy,
                Revoked: ({ revoked }) => revoked && `by ${revoked.by}${revoked.reason && `: ${revoked.reason}`}`,
                Actions: (one) => {
                  const added = operators.filter((other) => other.addedBy === one.name && isValid(other)).map(({ name }) => name);
                  return rowTools(
                    // Nobody can revoke their own access file.
                    isValid(one) && one.name !== state.session?.name && (
                      <Revoke name={one.name} path={apiPaths.operators.revoke(one.name)} added={added} />
                    ),
                  );
                },
              }}
            />
          );
        }}
      </Loaded>
      {mayChange() && (
        <p class="more next">
          A browser cannot issue an access file. For a tenant's person:{" "}
          <Command text="aether operator add NAME --tenant TENANT" /> Without the tenant, it is an operator of the whole cluster.
        </p>
      )}
    </Card>
  );
}

/** `added`: the people whom they have given access. */
const Revoke = ({
  name,
  path,
  added = [],
}: {
  readonly name: string;
  readonly path: string;
  readonly added?: readonly string[];
}) => (
  <Action
    label="Revoke"
    question={`Revoke the access of ${name}?`}
    kind="danger"
    command={({ reason }) => aether`operator revoke ${name} --reason ${reason}`}
    path={path}
    body={(answers) => answers}
    done={`${name} is revoked.`}
  >
    <p>
      Their connections, dashboard sessions and join tokens end at once.
      {name === state.session?.name && <b> This is your own access.</b>}
      {added.length > 0 && ` Those whom they have added keep their access: ${cut(added.join(", "), 300)}.`}
    </p>
    <Field label="Reason, for the log" name="reason" />
  </Action>
);

function Logins() {
  const all = useWorld<LoginList>(apiPaths.logins.list, ["login"]).value?.logins ?? [];
  const logins = all.filter(({ until }) => until > shown().now);
  return logins.length === 0 ? null : (
    <Card title="Logins at the identity provider">
      <Table
        label="Logins"
        rows={matching(logins, ({ name, account, role, group }) => [name, account, role, group])}
        keyOf={({ name, issue }) => `${name} ${issue}`}
        columns={{
          Account: ({ account }) => account,
          Name: ({ name }) => named(name),
          Role: (one) => withRights(one.role, one),
          Group: ({ group }) => group,
          From: ({ from }) => from,
          Ends: ({ until }) => <Time at={until} />,
          // The name is NAME+ID, and may go on with ~TAG or @TENANT.
          Actions: ({ name }) => rowTools(<Revoke name={name} path={apiPaths.logins.revoke(name.split(/[+~@]/)[1]!)} />),
        }}
      />
    </Card>
  );
}

const isOwn = ({ name, expires }: Pick<SessionLine, "name" | "expires">): boolean =>
  name === state.session?.name && expires === state.session.expires;

function describeSession(session: SessionLine): string {
  if (isOwn(session)) return "this browser";
  return session.state === "link" ? "an unused link" : "signed in";
}

function Sessions() {
  const read = useWorld<{ readonly sessions: readonly SessionLine[] }>(apiPaths.dashboard.list, [
    "dashboard",
    "operator",
    "login",
  ]);
  return (
    <Card title="Dashboard sessions">
      <Loaded read={read}>
        {({ sessions }) => (
          <Table
            label="Sessions and unused links"
            rows={matching(sessions, ({ name, role, from }) => [name, role, from]).filter(({ expires }) => expires > shown().now)}
            keyOf={({ id }) => id}
            columns={{
              Person: ({ name }) => name,
              Is: describeSession,
              Role: ({ role }) => role,
              From: ({ from }) => from,
              Ends: ({ expires }) => <Time at={expires} />,
              Actions: ({ id, name, expires }) =>
                rowTools(
                  !isOwn({ name, expires }) && (
                    <Action
                      label="End"
                      command={aether`dashboard session revoke ${id}`}
                      path={apiPaths.dashboard.revoke(id)}
                      method="DELETE"
                      done={`The session of ${name} has ended.`}
                    />
                  ),
                ),
            }}
          />
        )}
      </Loaded>
    </Card>
  );
}
