/** The stored timelines of traced messages. */
package io.herald.persistence.timeline;
