/** The programs that tests need besides Node. `npm run test:tools` installs them; a test whose program is missing is skipped. */

export interface Tool {
  /** What is not tested without it. */
  readonly for: string;
  /** Debian packages that are installed with what they recommend. */
  readonly apt?: readonly string[];
  /** Debian packages that are installed without. */
  readonly bare?: readonly string[];
  /** Debian packages that are only unpacked into `folder`: installed, they would start a server or configure this computer. */
  readonly unpack?: readonly string[];
  /** The release of Debian from which `unpack` comes, if it is not this computer's. */
  readonly release?: string;
  /** Whether the packages that the unpacked ones depend on are installed. */
  readonly withDependencies?: true;
  /** A package of conda-forge, where Debian has none that is new enough. It gets `folder` as its environment. */
  readonly conda?: string;
  /** In ~/.cache. */
  readonly folder?: string;
  /** Folders in `folder` that are put on the PATH. */
  readonly path?: readonly string[];
}

export const tools: readonly Tool[] = [
  { for: "certificates, access files and backups, against other implementations", apt: ["openssl", "curl", "git"] },
  { for: "wrong clocks", apt: ["faketime"] },
  { for: "the Debian package, and rollouts of packages", apt: ["dpkg", "apt"] },
  { for: "the counts of instructions", bare: ["valgrind"] },
  { for: "the RPM", bare: ["rpm"] },
  {
    // Installed, the emulator would register itself with this computer's kernel.
    for: "the bundle for arm64",
    unpack: [
      "qemu-user-static",
      "libatomic1-arm64-cross",
      "libc6-arm64-cross",
      "libgcc-s1-arm64-cross",
      "libstdc++6-arm64-cross",
    ],
    folder: "aether-arm64",
  },
  { for: "the packages of role bundles", bare: ["gpg", "gpg-agent"] },
  { for: "the scripts that cloud machines boot with", bare: ["wget"] },
  { for: "the checks of programs in shell, Perl and Lua", bare: ["shellcheck", "perl-base", "lua-check"] },
  { for: "the manual as a site", conda: "mdbook", folder: "aether-mdbook", path: ["bin"] },
  { for: "the workflows", conda: "actionlint", folder: "aether-actionlint", path: ["bin"] },
  { for: "completions", apt: ["zsh"] },
  { for: "the dashboard and the deploy trial", apt: ["chromium"] },
  { for: "the dashboard in a second browser", bare: ["firefox-esr"] },
  { for: "clusters on hosts, and addresses in the kernel", apt: ["openssh-client", "mmdebstrap", "iproute2", "nftables"] },
  { for: "the private network", bare: ["wireguard-tools", "wireguard-go", "conntrack", "tcpdump"] },
  {
    for: "the private network beside firewalld",
    bare: ["dbus-daemon", "python3-dbus", "python3-gi", "gir1.2-glib-2.0"],
    unpack: ["firewalld", "python3-firewall", "python3-nftables"],
    folder: "aether-firewalld",
  },
  { for: "the stranger of the rented servers", bare: ["nmap"] },
  { for: "the name server and the package source of the fake clouds' machines", bare: ["dnsmasq-base", "dpkg-dev"] },
  { for: "virtual machines and the Debian guest", apt: ["qemu-system-x86", "qemu-utils", "busybox-static", "e2fsprogs"] },
  { for: "seeds of virtual machines, and LLDP", apt: ["libarchive-tools", "socat"] },
  { for: "folders shared with virtual machines", apt: ["virtiofsd"] },
  { for: "TPMs of virtual machines", bare: ["swtpm"] },
  { for: "the installer and the lab", apt: ["mtools", "xorriso", "ovmf", "fdisk", "dosfstools"] },
  {
    for: "workloads and volumes with the Rust coreutils",
    unpack: ["rust-coreutils", "libc6"],
    release: "trixie",
    folder: "aether-uutils",
  },
  { for: "inventories", apt: ["ansible-core"] },
  { for: "the fake BMC", apt: ["redfishtool"] },
  { for: "the fakes of Hetzner and AWS", apt: ["hcloud-cli", "awscli"] },
  { for: "alerts by mail", bare: ["python3-aiosmtpd"] },
  { for: "the ONNX interpreter, against ONNX's own tests", bare: ["python3-onnx"] },
  { for: "a database on a volume", bare: ["postgresql"] },
  { for: "a database's replay under a user id without a name", bare: ["libnss-wrapper"] },
  { for: "the oldest PostgreSQL that Aether copies", conda: "postgresql=13", folder: "aether-postgresql-13" },
  { for: "the newest PostgreSQL, and its image", conda: "postgresql=18", folder: "aether-postgresql-18" },
  { for: "passwords of MySQL", conda: "mysql", folder: "aether-mysql" },
  { for: "base backups of MariaDB", bare: ["mariadb-server-core", "mariadb-client", "mariadb-backup"] },
  {
    for: "a newer MariaDB",
    unpack: [
      ...["server-core", "server", "client-core", "client", "backup"].map((part) => `mariadb-${part}`),
      ...["c6", "stdc++6", "ssl3t64", "aio1t64", "uring2", "numa1", "pcre2-8-0", "systemd0", "cap2", "zstd1"].map(
        (name) => `lib${name}`,
      ),
      ...["crypt1", "mariadb3", "edit2", "ncurses6", "tinfo6"].map((name) => `lib${name}`),
      "zlib1g",
    ],
    release: "trixie",
    folder: "aether-mariadb-11",
  },
  {
    for: "the journey and the operator's guide",
    apt: ["default-jdk-headless", "gunicorn"],
    bare: ["python3-flask", "python3-psycopg2", "python3-redis", "nginx", "redis-server"],
  },
  { for: "the operator's walk", apt: ["sqlite3"] },
  { for: "backups of volumes", apt: ["restic"] },
  {
    // Installed, ntfs-3g would remove the package fuse, where a computer has it.
    for: "single files from the backups of machines",
    bare: ["sleuthkit", "libntfs-3g89"],
    unpack: ["ntfs-3g"],
    folder: "aether-ntfs",
    path: ["sbin", "usr/sbin"],
  },
  { for: "migrations of volumes", bare: ["rsync"] },
  { for: "limits of volumes, and volumes on btrfs", bare: ["xfsprogs", "btrfs-progs"] },
  { for: "backups by SFTP", bare: ["libwrap0"], unpack: ["openssh-server"], folder: "aether-sshd", path: ["usr/sbin"] },
  { for: "the cluster's bundles in a bucket, read without Aether", bare: ["age"] },
  { for: "a database's log, read without Aether", apt: ["zstd"] },
  { for: "backups to S3", conda: "rclone", folder: "aether-rclone", path: ["bin"] },
  { for: "image tags and containers", unpack: ["docker-registry"], folder: "aether-registry", path: ["usr/bin"] },
  {
    for: "images of role bundles",
    bare: ["libseccomp2", "libdevmapper1.02.1"],
    unpack: ["docker.io", "containerd", "runc"],
    folder: "aether-docker",
  },
  {
    for: "podman's starts in the benchmark of the private network",
    unpack: ["podman", "conmon", "crun", "libyajl2", "libgpgme11", "golang-github-containers-common"],
    folder: "aether-podman",
  },
  { for: "charts and wheels of role bundles", bare: ["python3-pip"], conda: "kubernetes-helm", folder: "aether-helm" },
  {
    for: "ports between containers' networks",
    unpack: ["netavark", "iptables", "libip4tc2", "libip6tc2", "libxtables12", "libnetfilter-conntrack3", "libnfnetlink0"],
    folder: "aether-netavark",
  },
  {
    for: "containers' networks with nftables",
    unpack: ["netavark", "libc6"],
    release: "trixie",
    folder: "aether-netavark-nftables",
  },
  { for: "containers' networks with CNI", unpack: ["containernetworking-plugins"], folder: "aether-cni" },
  { for: "IPMI", unpack: ["ipmitool", "openipmi"], withDependencies: true, folder: "aether-ipmi", path: ["usr/bin"] },
  { for: "DNS", apt: ["bind9-dnsutils"], unpack: ["bind9"], withDependencies: true, folder: "aether-bind9" },
  { for: "routes from labels, against Traefik itself", conda: "traefik", folder: "aether-traefik" },
  { for: "Compose files, against Compose itself", conda: "docker-compose", folder: "aether-compose" },
  {
    for: "the API server of Kubernetes, and the templates etcd and postgres",
    bare: ["etcd-client"],
    unpack: ["etcd-server"],
    folder: "aether-etcd",
    path: ["usr/bin"],
  },
  // Patroni's unit starts nothing without /etc/patroni/config.yml.
  { for: "the template postgres", bare: ["python3-etcd", "patroni", "pgbackrest"] },
  {
    for: "the template wordpress",
    bare: [
      "mariadb-server-core",
      "mariadb-client",
      "php",
      "php-fpm",
      "php-mysql",
      "php-xml",
      "wordpress",
      "wordpress-theme-twentytwentythree",
    ],
  },
  { for: "the operator and the CSI driver", conda: "kubernetes-server", folder: "aether-kubernetes" },
  { for: "the operator, as kubectl shows it", conda: "kubernetes-client", folder: "aether-kubectl" },
  { for: "the operator's objects, as Flux compares them", conda: "flux", folder: "aether-flux" },
  { for: "secrets of git sources", conda: "go-sops", folder: "aether-sops", path: ["bin"] },
  { for: "feeds of Consul", conda: "consul", folder: "aether-consul" },
  {
    for: "HAProxy, virtual addresses, ACME and HTTPS_PROXY",
    unpack: ["haproxy", "keepalived", "pebble", "tinyproxy-bin"],
    withDependencies: true,
    folder: "aether-proxy",
    path: ["usr/sbin", "usr/bin"],
  },
  { for: "gRPC through an entrance", conda: "grpcurl", folder: "aether-grpc", path: ["bin"] },
  { for: "fleet files as Nix, and the driver nixos", unpack: ["nix-bin"], withDependencies: true, folder: "aether-nix" },
  { for: "Vault", bare: ["python3-hvac"], conda: "vault", folder: "aether-vault", path: ["bin"] },
  { for: "metrics and their rules", unpack: ["prometheus"], folder: "aether-prometheus", path: ["usr/bin"] },
  { for: "OTLP", conda: "opentelemetry-proto", folder: "aether-otlp" },
  { for: "log sinks by OTLP", bare: ["tmux"], conda: "otel-tui", folder: "aether-otel-tui", path: ["bin"] },
  {
    for: "audit sinks and log sinks",
    bare: ["libgnutls30"],
    unpack: ["rsyslog", "rsyslog-gnutls", "libestr0", "libfastjson4"],
    folder: "aether-rsyslog",
  },
  { for: "what an observing agent or a process's start runs, and a slow start of swtpm", bare: ["strace"] },
  {
    for: "seeds of machines, against cloud-init and netplan",
    bare: [
      "python3-configobj",
      "python3-jinja2",
      "python3-jsonpatch",
      "python3-jsonschema",
      "python3-requests",
      "python3-yaml",
      "libglib2.0-0",
    ],
    unpack: ["cloud-init", "libnetplan0", "netplan.io"],
    folder: "aether-cloud-init",
  },
];

/** These packages are not needed where their program has come another way. Before Debian 13, virtiofsd is part of QEMU. */
export const programs: Readonly<Record<string, string>> = {
  "ansible-core": "ansible-inventory",
  awscli: "aws",
  chromium: "chromium",
  "default-jdk-headless": "javac",
  virtiofsd: "/usr/lib/qemu/virtiofsd",
};
