/** Commands that inspect and change topics, channels, messages and the cluster. */
package io.herald.apps.admin;
