-- Runs once, in the first primary. A restored database has the role and the database already.
SELECT 'CREATE ROLE app LOGIN', 'CREATE DATABASE app OWNER app' WHERE to_regrole('app') IS NULL \gexec
ALTER ROLE app PASSWORD '${secrets:${env:app.name}/app}';
COPY (SELECT WHERE false) TO PROGRAM 'pgbackrest stanza-create';
