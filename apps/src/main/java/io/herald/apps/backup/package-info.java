/** Commands that back up, restore, verify and import. */
package io.herald.apps.backup;
