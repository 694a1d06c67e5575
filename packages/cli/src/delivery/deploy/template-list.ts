/** What `aether init --template` offers. The files of each template are in packages/cli/templates/NAME. */

export interface Template {
  /** What it is, after "wrote FILES: ". */
  readonly about: string;
  /** The page of the manual that says what the nodes need, and how to run it. */
  readonly tutorial?: string;
}

export const defaultTemplate = "hello";

export const templates: Readonly<Record<string, Template>> = {
  hello: { about: "a web server" },
  wordpress: { about: "a WordPress site with MariaDB, php-fpm and nginx", tutorial: "docs/start/run-wordpress.md" },
  etcd: { about: "an etcd of three members", tutorial: "docs/start/run-etcd.md" },
  postgres: { about: "PostgreSQL that fails over", tutorial: "docs/start/run-postgresql.md" },
};
