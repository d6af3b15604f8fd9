/** Makes readers skip the late events of a former leader, for stores that cannot reject them. */
package io.herald.persistence.fencing;
