-- MariaDB runs this at each start, and a changed secret restarts it. The password must have no ' and no \.
CREATE DATABASE IF NOT EXISTS wordpress;
CREATE OR REPLACE USER wordpress IDENTIFIED BY '${secrets:${env:app.name}/db}';
GRANT ALL ON wordpress.* TO wordpress;
