// One small database as the tools that the tests cannot run would dump it.

const PEOPLE = "`id` int(11) NOT NULL, `name` varchar(50) NOT NULL, `photo` blob";
const COUNTER = "`id` int(11) NOT NULL AUTO_INCREMENT";
const NOTES = "`id` int(11) NOT NULL, `body` text";
const VISITS = "`person` int(11) DEFAULT NULL, `page` varchar(40) DEFAULT NULL";
const ROWS = {
  people: String.raw`(0,'Zoë 🐬; it\'s',0x00FF275C0A0D1A80),(2,'a\nb\\',NULL)`,
  notes: String.raw`(1,'-- no comment'),(2,'\nSET SQL_LOG_BIN=0;\nDELIMITER ;;')`,
  visits: "(2,'/'),(2,'/')",
  tickets: "(1),(5)",
};
const TRIGGER = "TRIGGER `greet` AFTER INSERT ON `people` FOR EACH ROW BEGIN\n" +
  "  INSERT INTO visits VALUES (NEW.id, ';'); -- it's the first visit\nEND";
const VIEW = "VIEW `names` AS select `people`.`name` AS `name` from `people`";
const INSERTS = Object.entries(ROWS)
  .map(([table, rows]) => `INSERT INTO \`${table}\` VALUES\n${rows};`).join("\n");

/** Creates the database that every form below contains. */
export const LEGACY_SOURCE: readonly string[] = [
  "CREATE DATABASE legacy",
  `CREATE TABLE legacy.people (${PEOPLE}, PRIMARY KEY (id))`,
  `CREATE TABLE legacy.notes (${NOTES}, PRIMARY KEY (id))`,
  `CREATE TABLE legacy.visits (${VISITS})`,
  "CREATE TABLE legacy.tickets (id INT PRIMARY KEY)",
  ...Object.entries(ROWS).map(([table, rows]) => `INSERT INTO legacy.${table} VALUES ${rows}`),
  `CREATE ${TRIGGER.replace("`greet`", "legacy.greet").replace("`people`", "legacy.people")}`,
  "CREATE VIEW legacy.names AS SELECT name FROM legacy.people",
];

/** The keyless table is compared by its rows, because its generated key is part of a checksum. */
export const LEGACY_CONTENT: readonly string[] = [
  "CHECKSUM TABLE legacy.people, legacy.notes, legacy.tickets",
  "SELECT person, page FROM legacy.visits",
  "SELECT name FROM legacy.names ORDER BY 1",
  "SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'legacy'",
];

const OPENING = `/*!40101 SET @OLD_COLLATION_CONNECTION=@@COLLATION_CONNECTION */;
/*!40101 SET NAMES utf8mb4 */;`;
const CLOSING = "/*!40101 SET COLLATION_CONNECTION=@OLD_COLLATION_CONNECTION */;";

const tables = (options: string): string =>
  [
    `\`people\` (${PEOPLE.replace("NOT NULL", "NOT NULL AUTO_INCREMENT")}, PRIMARY KEY (\`id\`))`,
    `\`notes\` (${NOTES}, PRIMARY KEY (\`id\`))`,
    `\`visits\` (${VISITS})`,
    `\`tickets\` (${COUNTER}, KEY \`id\` (\`id\`))`,
  ].map((table) => `CREATE TABLE ${table} ${options};`).join("\n");

export const MYSQL_5_7 =
  `mysqldump: [Warning] Using a password on the command line interface can be insecure.
-- MySQL dump 10.13  Distrib 5.7.44, for Linux (x86_64)
${OPENING}
/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;
SET @MYSQLDUMP_TEMP_LOG_BIN = @@SESSION.SQL_LOG_BIN;
SET @@SESSION.SQL_LOG_BIN= 0;
SET @@GLOBAL.GTID_PURGED='11111111-1111-1111-1111-111111111111:1-5,
22222222-1111-1111-1111-111111111111:1-5';
CREATE DATABASE /*!32312 IF NOT EXISTS*/ \`legacy\` /*!40100 DEFAULT CHARACTER SET latin1 */;
USE \`legacy\`;
${tables("ENGINE=MyISAM DEFAULT CHARSET=utf8mb4 ROW_FORMAT=FIXED")}
${INSERTS}
/*!50003 SET sql_mode = 'STRICT_TRANS_TABLES,NO_AUTO_CREATE_USER' */ ;
DELIMITER ;;
/*!50003 CREATE*/ /*!50017 DEFINER=\`root\`@\`localhost\`*/ /*!50003 ${TRIGGER} */;;
DELIMITER ;
/*!50001 CREATE ALGORITHM=UNDEFINED */
/*!50013 DEFINER=\`root\`@\`localhost\` SQL SECURITY DEFINER */
/*!50001 ${VIEW} */;
USE \`mysql\`;
DROP TABLE IF EXISTS \`user\`;
SET @@SESSION.SQL_LOG_BIN = @MYSQLDUMP_TEMP_LOG_BIN;
${CLOSING}
-- Dump completed on 2026-01-02  3:04:05
`;

export const MARIADB = `/*M!999999\\- enable the sandbox mode */
-- MariaDB dump 10.19-11.8.2-MariaDB, for debian-linux-gnu (x86_64)
${OPENING}
/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;
/*M!100616 SET @OLD_NOTE_VERBOSITY=@@NOTE_VERBOSITY, NOTE_VERBOSITY=0 */;
${
  tables("ENGINE=Aria DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_uca1400_ai_ci PAGE_CHECKSUM=1")
    .replace("`body` text", "`body` text DEFAULT ''")
}
SET @OLD_AUTOCOMMIT=@@AUTOCOMMIT, @@AUTOCOMMIT=0;
${INSERTS}
COMMIT;
SET AUTOCOMMIT=@OLD_AUTOCOMMIT;
DELIMITER ;;
/*!50003 CREATE*/ /*!50017 DEFINER=\`gone\`@\`10.%\`*/ /*!50003 ${TRIGGER}
*/;;
DELIMITER ;
/*!50001 CREATE ALGORITHM=UNDEFINED */
/*!50013 DEFINER=\`gone\`@\`10.%\` SQL SECURITY DEFINER */
/*!50001 ${VIEW} */;
${CLOSING}
-- Dump completed on 2026-01-02  3:04:05
`;

export const PHPMYADMIN = `-- phpMyAdmin SQL Dump
SET SQL_MODE = "NO_AUTO_VALUE_ON_ZERO";
START TRANSACTION;
${OPENING}
CREATE TABLE \`names\` (\`name\` varchar(50));
CREATE TABLE \`people\` (${PEOPLE}) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
CREATE TABLE \`notes\` (${NOTES}) ENGINE=MyISAM DEFAULT CHARSET=utf8mb4;
CREATE TABLE \`visits\` (${VISITS}) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;
CREATE TABLE \`tickets\` (\`id\` int(11) NOT NULL) ENGINE=InnoDB;
${INSERTS}
DELIMITER $$
CREATE ${TRIGGER}
$$
DELIMITER ;
DROP TABLE IF EXISTS \`names\`;
CREATE ALGORITHM=UNDEFINED DEFINER=\`root\`@\`localhost\` SQL SECURITY DEFINER ${VIEW} ;
ALTER TABLE \`people\`
  ADD PRIMARY KEY (\`id\`);
ALTER TABLE \`notes\`
  ADD PRIMARY KEY (\`id\`);
ALTER TABLE \`tickets\`
  ADD UNIQUE KEY \`id\` (\`id\`);
ALTER TABLE \`people\`
  MODIFY ${COUNTER}, AUTO_INCREMENT=3;
ALTER TABLE \`tickets\`
  MODIFY ${COUNTER}, AUTO_INCREMENT=6;
COMMIT;
${CLOSING}
`;

export const ADMINER = `-- Adminer 4.8.1 MySQL 8.0.36 dump
SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
SET NAMES utf8mb4;
CREATE DATABASE \`legacy\` /*!40100 DEFAULT CHARACTER SET utf8mb4 */;
USE \`legacy\`;
CREATE TABLE \`names\` (\`name\` varchar(50));
${tables("ENGINE=InnoDB DEFAULT CHARSET=utf8mb4")}
${INSERTS}
DELIMITER ;;
CREATE ${TRIGGER};;
DELIMITER ;
DROP TABLE IF EXISTS \`names\`;
CREATE ALGORITHM=UNDEFINED SQL SECURITY DEFINER ${VIEW};
-- 2026-01-02 03:04:05
`;
