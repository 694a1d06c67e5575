/** The shell scripts between the agent and a workload. Their files are described in docs/internals/workloads/runtimes.md. */
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";

export const logName = "output.log";
export const logBytesMax = 8 * 1024 * 1024;
export const systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/**
 * The shim: it runs the workload, writes and rotates its log, kills what it leaves behind, and stores its exit code in the file `exit`.
 * It runs in the task's folder, with the workload's cgroup as $1, its own as $2, AETHER_MARK as $3, its `endedFile` as $4 and the
 * `daemonCgroup` as $5; each may be empty. The workload is in the foreground, because `&` would make it ignore SIGINT. dd copies without
 * buffering, and a full disk only loses lines.
 * Only GNU's dd may write to the log itself. The Rust one empties a file when it reads nothing, and with `conv=notrunc` it holds lines back.
 */
export const shimScript = `exec 3>&2 2>/dev/null
[ -z "$2" ] || echo 0 >"$2/cgroup.procs"
trap : TERM HUP
{
  trap : TERM HUP
  setsid sh -s
  code=$?
  [ -z "$5" ] || { echo 0 >"$5/cgroup.max.descendants"; echo 1 >"$5/cgroup.freeze"; echo 1 >"$5/cgroup.kill"; }
  [ ! -e "$4" ] || code="$code lease"
  if read -r pid rest <pid; then
    while [ -e stopping ] && kill -0 "-$pid"; do sleep 0.05; done
    kill -9 "-$pid"
    [ -z "$1" ] || echo 1 >"$1/cgroup.kill"
    [ -z "$3" ] || kill -9 $(grep -lF "AETHER_MARK=$3" /proc/[0-9]*/environ | cut -d/ -f3)
    echo $code 1<>exit.new && mv exit.new exit
  fi
} | {
  trap '' TERM HUP
  case $(dd --version) in
    'dd (coreutils)'*) copy() { copied=$(dd bs=8192 count=256 2>&1 >>${logName}); } ;;
    *) copy() { copied=$({ dd bs=8192 count=256 2>&4 | tee -a ${logName} >/dev/null; } 4>&1); } ;;
  esac
  while copy || copied=$(dd bs=8192 count=16 2>&1 >/dev/null); do
    case $copied in 0+0*) break ;; esac
    [ "$(wc -c <${logName})" -ge ${logBytesMax} ] && mv ${logName} ${logName}.1
  done
}`;

export interface Program {
  readonly command: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly cwd: string;
  readonly oomScore?: number;
}

/**
 * What the shim reads from its standard input, so the environment reaches neither the shim nor a command line. The braces keep half a
 * script from running. It answers with one line: "started", or why not.
 */
export function startScript(
  { command, environment, cwd, oomScore = 500 }: Program,
  folder: string,
  cgroups: readonly string[],
  gate = "",
): string {
  const variables = Object.entries(environment).map(([name, value]) => {
    if (!/^[A-Za-z_]\w*$/.test(name)) throw new Error(`${name} cannot name a variable; use letters, digits and _`);
    if (value.includes("\0")) throw new Error(`the variable ${name} holds a zero byte; pass it as a file`);
    return `export ${name}=${quoted(value)} 2>/dev/null`;
  });
  return `{
set -e
exec 2>&3 3>&-
${cgroups.map((cgroup) => `echo 0 >${quoted(`${cgroup}/cgroup.procs`)}`).join("\n")}
${gate}
echo ${oomScore} 2>/dev/null >/proc/self/oom_score_adj || :
cd ${quoted(cwd)}
read -r stat </proc/self/stat
echo "$stat" >${quoted(`${folder}/pid`)}
unset OLDPWD
umask 022
${variables.join("\n")}
trap '' PIPE; echo started >&2 || :; trap - PIPE
exec ${command.map(quoted).join(" ")} </dev/null 2>&1
}
`;
}
