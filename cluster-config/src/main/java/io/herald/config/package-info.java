/**
 * The settings of a node. Each is declared once, as a {@code Setting} constant in the record whose
 * component of the same name has its value. Flags, environment variables, config keys and the help
 * are derived from that declaration.
 */
package io.herald.config;
