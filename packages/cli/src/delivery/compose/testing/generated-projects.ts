/** Projects that the Compose specification allows, from few names and paths, so that these often meet. */
import * as fc from "fast-check";

export const projectFiles = {
  "html/index.html": "hello",
  "html/css/site.css": "a {}",
  "app.ini": "a=1",
  "app.env": "A=1",
  token: "hush",
};

const one = (...values: readonly unknown[]): fc.Arbitrary<unknown> => fc.constantFrom(...values);
const some = (...values: readonly string[]) => fc.shuffledSubarray([...values], { minLength: 1, maxLength: 2 });
const seldom = (values: fc.Arbitrary<unknown>) => fc.oneof({ arbitrary: fc.constant(undefined), weight: 4 }, values);

const mounts = fc
  .uniqueArray(
    fc.record({
      source: fc.constantFrom("data", "data", "Up_loads", "", "./html", "./html/css", "./new", "/srv/aether-media"),
      target: fc.constantFrom("/data", "/data/inner", "/config", "/var/www"),
      access: fc.constantFrom("", "", ":ro"),
    }),
    { selector: ({ target }) => target, maxLength: 3 },
  )
  .map((all) => all.map(({ source, target, access }) => (source === "" ? target : `${source}:${target}${access}`)));

const labels = (host: string) =>
  one(["traefik.enable=true", `traefik.http.routers.${host}.rule=Host(\`${host}.example.com\`)`], { team: "shop" });

const service = (host: string, earlier: readonly string[], ports: readonly string[] = []) =>
  fc.record({
    image: one("example/web:1", "redis:7", "postgres:17", "nginx"),
    volumes: mounts,
    command: seldom(one("serve --port 80", ["sh", "-c", "echo $$HOME"], [])),
    environment: seldom(one({ DB_PASSWORD: "hush", EMPTY: "" }, ["URL=pg://a:b@db:5432/a", "a.b=1"], { API: "http://web" })),
    env_file: seldom(one("app.env")),
    ports: seldom(some("3000", "127.0.0.1::5432", "50000-50100/udp", ...ports)),
    expose: seldom(some("80", "3000", "53/udp", "7000-7002")),
    restart: seldom(one("no", "always", "on-failure:3", "unless-stopped")),
    healthcheck: seldom(
      one(
        { test: "true", interval: "1m30s", start_period: "0s" },
        { test: ["CMD", "true"], interval: "0s", timeout: "1.5s" },
        { disable: true },
      ),
    ),
    deploy: seldom(
      fc.oneof(
        one({ mode: "global" }, { replicas: 2 }, { replicas: 0 }, { restart_policy: { condition: "none", delay: "0s" } }),
        fc.record({ labels: labels(host) }),
      ),
    ),
    labels: seldom(labels(host)),
    user: seldom(one("1000:1000", "root", "")),
    working_dir: seldom(one("/app", "/app/", "/")),
    mem_limit: seldom(one("64m", "1.5g", 0)),
    cpus: seldom(one(0.25, "2")),
    tmpfs: seldom(some("/tmp", "/run/:size=1m")),
    cap_add: seldom(some("NET_ADMIN", "CAP_CHOWN")),
    group_add: seldom(one(["video", 109])),
    ulimits: seldom(one({ memlock: -1 }, { nofile: { soft: "1024", hard: 4_096 } })),
    gpus: seldom(one("all", [{ driver: "nvidia", count: 1 }])),
    stop_grace_period: seldom(one("0s", "1m30s")),
    secrets: seldom(one(["token"])),
    configs: seldom(one(["settings"])),
    networks: seldom(some("front", "back")),
    depends_on: seldom(
      one([], ...earlier.flatMap((name) => [[name], { [name]: { condition: "service_completed_successfully" } }])),
    ),
  });

/** As JSON, which is YAML too. */
export const generatedProjects: fc.Arbitrary<string> = fc
  .record({
    db: service("db", []),
    My_Worker: service("worker", ["db"]),
    web: service("web", ["db", "My_Worker"], ["80:80", "443:443", "8080:80"]),
  })
  .map((services) =>
    JSON.stringify({
      services,
      volumes: { data: null, Up_loads: null },
      networks: { front: null, back: { internal: true } },
      secrets: { token: { file: "token" } },
      configs: { settings: { file: "app.ini" } },
    }),
  );
