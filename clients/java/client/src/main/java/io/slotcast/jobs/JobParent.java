// The parent of a child.

package io.slotcast.jobs;

/**
 * The job that has started a child. It has the child's tenant.
 *
 * @param id its id, or else its entry
 */
public record JobParent(String queue, String id) {}
