import { expect, it } from "vitest";
import { hostAccessOf } from "../../identity/admin/host-access.ts";
import { artifactsOf } from "../spec/artifacts.ts";
import { listFeatureUses } from "../spec/feature-uses.ts";
import { chooseStopSignal } from "../spec/image-signal.ts";
import { requiredCapabilities } from "../spec/required-capabilities.ts";
import { parseWorkloadFile } from "./parse.ts";
import { toSpec } from "./to-spec.ts";

const image = 'image = "registry.test/web:1"\n';
const around = {
  env: {},
  isFile: (path: string) => path === "./start.sh",
  isFolder: (path: string) => path === "./html",
  readText: () => "",
};

function read(text: string) {
  const parsed = parseWorkloadFile(text, around, "web");
  if ("errors" in parsed) throw new Error(parsed.errors.map(({ line, message }) => `${line}: ${message}`).join("\n"));
  const { file, sources } = parsed.ok;
  return { sources, spec: toSpec(file, Object.fromEntries(sources.map(({ key, text: name }) => [key, { digest: key, name }]))) };
}

it("a file that spells out the defaults gives the same spec", () => {
  const defaults = "args = []\nread_only_root = false\ncapabilities = []\nsysctls = {}\ndevices = []\ntmpfs = []\nassets = []";
  expect(read(image + defaults)).toEqual(read(image));
});

it("a volume takes the mode setgid, and an excluded folder a slash at its end", () => {
  const volume = 'volumes = [{ name = "data", path = "/data", size = "1GiB", mode = "2775" }]\n';
  const { spec } = read(`${image}${volume}backup.exclude = ["data/cache/"]`);
  expect([spec.template.volumes[0]?.mode, spec.backup?.exclude]).toEqual([0o2775, ["data/cache"]]);
  expect(listFeatureUses(spec).map(({ feature }) => feature)).toContain("folderModes");
  expect(() => read(image + volume.replace("2775", "4775"))).toThrow("mode");
});

it("a node is asked for devices and further capabilities, which reach beyond the container", () => {
  const accessOf = (text: string) => {
    const { template } = read(image + text).spec;
    return [hostAccessOf(template), ...requiredCapabilities(template, undefined).filter((need) => /^(?:cap|dev)/.test(need))];
  };
  expect(accessOf('capabilities = ["CHOWN", "SYS_ADMIN"]')).toEqual(["a further capability", "capability:SYS_ADMIN"]);
  expect(accessOf('devices = [{ source = "/dev/sda", path = "/dev/null" }]')).toEqual([
    "a device of the node",
    "device:/dev/sda",
  ]);
  expect(accessOf('drop_capabilities = ["ALL"]\ncapabilities = ["CHOWN"]')).toEqual([null]);
});

it("a node fetches the built image and the assets", () => {
  const assets = 'assets = [{ source = "./html", path = "/www" }, { source = "./start.sh", path = "/www/start", mode = "755" }]';
  const { sources, spec } = read(`build.context = "./html"\n${assets}`);
  expect(sources.map(({ from }) => from)).toEqual(["build", "file", "file"]);
  expect(spec.template.kind).toBe("container");
  expect(artifactsOf(spec.template).map(({ digest }) => digest)).toEqual(["image", "assets.0.source", "assets.1.source"]);
});

it.each([
  ['command = ["a"]\nargs = ["b"]', "only a container has args"],
  ['command = ["a"]\nenvironment = { "a.b" = "" }', "this is no name of a variable"],
  [`${image}args = ["b"]\ncommand = ["a"]`, "command replaces the image's entrypoint"],
  [`${image}working_dir = "srv"`, "working_dir is no absolute path"],
  [`${image}capabilities = ["ALL"]`, "capabilities must be"],
  [`${image}drop_capabilities = ["KILL"]\ncapabilities = ["KILL"]`, "KILL is both added and dropped"],
  [`${image}sysctls = { "vm.max_map_count" = 1 }`, "a container cannot have its own vm.max_map_count"],
  [`${image}sysctls = { "net.a=1,vm.b" = 1 }`, "a container cannot have its own"],
  [`${image}devices = [{ source = "/dev/../etc" }]`, "source must be a path below /dev"],
  [`${image}devices = [{ source = "/dev/null:/dev/a" }]`, "source must be a path below /dev"],
  [`${image}tmpfs = [{ path = "/a", size = "1GiB" }]`, "a tmpfs is part of the instance's memory"],
  [`${image}tmpfs = [{ path = "/a" }]\nassets = [{ source = "./html", path = "/a" }]`, "the path collides"],
  [`${image}assets = [{ source = "./html", path = "/a/../b" }]`, "a container cannot have the path"],
  [`${image}assets = [{ source = "./lost", path = "/a" }]`, "there is no file ./lost"],
  [`${image}build.context = "./html"`, "[build] makes a container's image"],
  ['cpu = 1\nbuild.context = "./lost"', "there is no folder ./lost"],
  [`${image}host_aliases = { a = "db" }`, "a stands for db, which it does not use"],
  [`${image}host_aliases = { "a\\nb" = "db" }\nuses = ["db"]`, "this cannot be a further name"],
  [`${image}wait_for = ["db"]`, "it waits for db, which it does not use"],
])("refuses %j", (text, message) => {
  expect(() => read(text)).toThrow(`2: ${message}`);
});

it.each([
  ["", "2", "SIGINT"],
  ["", "SIGWINCH", "SIGWINCH"],
  ["", "", "SIGTERM"],
  ["", "nonsense", "SIGTERM"],
  ['stop = { signal = "SIGTERM" }', "SIGINT", "SIGTERM"],
  ['stop = { signal = "SIGQUIT" }', "SIGINT", "SIGQUIT"],
])("a file with %j and an image with the STOPSIGNAL %j stop by %s", (text, ofImage, signal) => {
  expect(chooseStopSignal(read(image + text).spec.template, ofImage)).toBe(signal);
});
