import { expect, it } from "vitest";
import { findUsers } from "../../workloads/artifact/state.ts";
import type { Settings } from "../release/release.ts";
import { releaseOf, rolloutOf } from "../release/testing/releases.ts";
import { policyDefaults, type ScalingPolicy } from "../scaling/policy.ts";
import { memberOf, readyCluster } from "../../testing/rules-bench.ts";
import { DeployApplication, ScaleService } from "./commands.ts";
import { ServiceDeclared } from "./events.ts";
import { services } from "./state.ts";

const { number: _number, ...content } = releaseOf(1);

function story() {
  const bench = readyCluster(1);
  const deploy = (instances: number, policy?: Partial<ScalingPolicy>) => {
    const scaling = policy && { ...policyDefaults, min: instances, max: 10, ...policy };
    const settings: Settings = { instances, minAvailable: null, rollout: rolloutOf(), ...(scaling && { scaling }) };
    return bench.outcome(DeployApplication.of("shop", { services: [{ name: "web", settings, content }] }));
  };
  const size = () => [bench.world.get(services, "web")?.row].map((row) => `${row?.total} from ${row?.floor}`)[0];
  return { bench, deploy, size };
}

it("a blueprint sets the floor, and leaves what the load has added until it turns scaling off", () => {
  const { bench, deploy, size } = story();
  deploy(4, {});
  expect(size()).toBe("4 from 4");
  bench.try(ScaleService.of("web", { total: 8, cause: "cpu" }), memberOf("n1"));
  deploy(4, { cpu: 0.5 });
  expect(size()).toBe("8 from 4");
  deploy(3, {});
  expect(size()).toBe("8 from 3");
  deploy(3);
  expect([size(), bench.world.countBy(services, "scaling", "")]).toEqual(["3 from 2", 0]);
});

it("refuses numbers that contradict each other, and a model that is no artifact", () => {
  const { deploy } = story();
  expect(deploy(4, { max: 3 })).toBe("invalid");
  expect(deploy(4, { model: { digest: `sha256:${"a".repeat(64)}`, name: "load.onnx" } })).toBe("not_found");
});

it("a service keeps its model from being deleted", () => {
  const { bench } = story();
  const digest = `sha256:${"a".repeat(64)}`;
  const scaling = { ...policyDefaults, min: 1, max: 2, model: { digest, name: "load.onnx" } };
  const settings = { instances: 1, minAvailable: null, rollout: rolloutOf(), scaling };
  bench.world.apply([ServiceDeclared.of("web", { application: "shop", tenant: null, stage: null, settings })]);
  expect(findUsers(bench.world, digest)).toEqual(["web"]);
});
