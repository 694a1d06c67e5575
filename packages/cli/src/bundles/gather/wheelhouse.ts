/** Python wheels for the host's Python. pip resolves them, the lock pins its answer, and the builder downloads them. */
import { fileURLToPath } from "node:url";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { GatherContext, Gatherer } from "./gatherer.ts";
import { runProgram } from "../../base/tools/programs.ts";

/** The Python of each release, and the minor version of its glibc 2. */
const releases: Readonly<Record<string, readonly [python: string, glibc: number]>> = {
  bullseye: ["3.9", 31],
  bookworm: ["3.11", 36],
  trixie: ["3.13", 41],
  jammy: ["3.10", 35],
  noble: ["3.12", 39],
  plucky: ["3.13", 41],
};

/** https://pip.pypa.io/en/stable/reference/installation-report/ */
interface Report {
  readonly install: readonly {
    readonly download_info: { readonly url: string; readonly archive_info?: { readonly hashes?: { readonly sha256?: string } } };
  }[];
}

export const gatherWheelhouse: Gatherer = async ({ wheelhouse }, context) => {
  if (wheelhouse === undefined) return undefined;
  const { index_url: index, python: named, configure_pip: configurePip } = wheelhouse;
  const requirements = wheelhouse.requirements.toSorted();
  const { os, architecture } = context.target;
  const [ofRelease, glibc = 31] = releases[os.codename] ?? [];
  const python = named ?? ofRelease;
  if (python === undefined) throw usage(`the Python of ${os.codename} is not known`, "write wheelhouse.python, such as 3.13");
  const key = `wheels ${os.codename} ${architecture} ${python} ${index ?? "pip's index"} ${requirements.join(" ")}`;
  const pinned = await context.pinList(key, () => resolveWheels(requirements, { python, glibc, index }, context));
  for (const wheel of pinned) {
    const [url = "", sum] = wheel.split("#sha256=");
    const file = decodeURIComponent(url.slice(url.lastIndexOf("/") + 1));
    const path = url.startsWith("file:") ? fileURLToPath(url) : await context.download({ url, digest: sum && `sha256:${sum}` });
    const { digest } = await context.addFile(file, { path });
    const [name = "", version = ""] = file.split("-");
    context.addToSbom({
      type: "library",
      name,
      version,
      purl: `pkg:pypi/${name.toLowerCase().replaceAll("_", "-")}@${version}`,
      digest,
    });
  }
  context.needDebs(["python3-pip"]);
  return { requirements, configurePip };
};

/** The wheels' URLs with their checksums. Only wheels, so that no package's code runs on this computer. */
async function resolveWheels(
  requirements: readonly string[],
  { python, glibc, index }: { readonly python: string; readonly glibc: number; readonly index: string | undefined },
  { target, scratch, env, report }: GatherContext,
): Promise<readonly string[]> {
  report("resolving wheels");
  const machine = target.architecture === "amd64" ? "x86_64" : "aarch64";
  // pip takes a platform's tag literally, so each older glibc is named. manylinux2014 stands for all before 2.18.
  const platforms = [...Array.from({ length: glibc - 16 }, (_, older) => `manylinux_2_${glibc - older}`), "manylinux2014"];
  const words = [
    ...[
      "-m",
      "pip",
      "install",
      "--dry-run",
      "--quiet",
      "--report=-",
      "--ignore-installed",
      "--disable-pip-version-check",
      "--no-input",
    ],
    ...["--only-binary=:all:", `--target=${scratch}`, "--implementation=cp", `--python-version=${python}`],
    ...platforms.map((platform) => `--platform=${platform}_${machine}`),
    ...(index === undefined ? [] : [`--index-url=${index}`]),
  ];
  const hint = `each requirement needs a wheel for Python ${python} on ${machine}, and this computer needs pip 23 or later`;
  const pipReport = await runProgram(["python3", ...words, "--", ...requirements], {
    what: "resolve the wheels",
    hint,
    env,
    cwd: scratch,
  });
  const wheels = (JSON.parse(pipReport) as Report).install.map(({ download_info: { url, archive_info: archive } }) => {
    if (!url.endsWith(".whl")) throw new Failure(exit.failed, `${url} is not a wheel`, hint);
    return archive?.hashes?.sha256 === undefined ? url : `${url}#sha256=${archive.hashes.sha256}`;
  });
  return wheels.toSorted();
}
