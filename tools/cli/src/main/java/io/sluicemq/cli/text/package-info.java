/** Output formatting: tables, units, JSON, YAML and terminal escaping. */
package io.sluicemq.cli.text;
