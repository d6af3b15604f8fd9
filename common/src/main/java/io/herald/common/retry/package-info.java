/** How often clients, tools and nodes retry and log a failure that repeats. */
package io.herald.common.retry;
