/** What `aether ingress open NODE` does. A browser cannot look for free ports, so the person can change them. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { hostDefaults, localSettingsBeside } from "@aether/core/internal/delivery/ingress/defaults";
import type { EntranceShown } from "@aether/core/internal/delivery/ingress/routes";
import type { EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import { call, request } from "../../data/api.ts";
import { aether } from "../../text/command.ts";
import { Field } from "../action.tsx";
import { PlannedAction } from "../planned-action.tsx";

export function OpenEntrance({ node }: { readonly node: string }) {
  const path = apiPaths.entrances.open(node);
  return (
    <PlannedAction
      label="Open the entrance"
      question={`Make ${node} an entrance?`}
      command={aether`ingress open ${node}`}
      path={path}
      method="PUT"
      kind="primary"
      read={() => readSettings(node)}
      apply={(settings, _running, { httpPort, httpsPort }) =>
        request(path, { method: "PUT", body: { ...settings, httpPort: Number(httpPort), httpsPort: Number(httpsPort) } })
      }
      done={`The entrance on ${node} starts.`}
    >
      {({ address, httpPort, httpsPort }) => (
        <>
          <p>It listens at {address}, and serves every route to whoever can reach it there.</p>
          <Field label="HTTP port" name="httpPort" type="number" value={httpPort} required />
          <Field label="HTTPS port" name="httpsPort" type="number" value={httpsPort} required />
        </>
      )}
    </PlannedAction>
  );
}

async function readSettings(node: string): Promise<EntranceSettings> {
  const { entrances } = await call<{ readonly entrances: readonly EntranceShown[] }>(apiPaths.entrances.list);
  const own = entrances.find((entrance) => entrance.node === node);
  if (own !== undefined) return own.settings;
  const { provider } = await call<{ readonly provider: string }>(apiPaths.cluster.get);
  return provider === "local" ? localSettingsBeside(entrances.map(({ settings }) => settings)) : hostDefaults;
}
