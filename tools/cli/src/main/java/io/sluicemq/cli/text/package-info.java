/** Output formatting: tables, units, JSON, YAML and terminal escaping. */
@NullMarked
package io.sluicemq.cli.text;

import org.jspecify.annotations.NullMarked;
