/** Tables and numbers as commands print them. */
package io.herald.apps.text;
